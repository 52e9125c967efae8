// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package configcopy rewrites a Pod template to use snapshots of its ConfigMaps and Secrets. If approved Pods used the
// originals, any user with write access could change their configuration without an approval. So each revision gets
// immutable snapshots:
//
//	sources, live := configcopy.Split(spec)                       // what does the template use?
//	copies, missing := configcopy.Resolve(owner, sources, found)  // which snapshots does it need?
//	configcopy.Rewrite(&template, copies)                         // use the snapshots instead
//
// Some Secrets have to change without a release, such as a certificate that cert-manager renews. If a Secret was
// approved as rotating, its snapshot receives the values that trusted automation wrote, and the revision stays the
// same. The type Secrets decides which values these are.
//
// The package covers all references that give a container its environment or files: env, envFrom, and the
// volumes configMap, secret and projected. It does not cover:
//
//   - imagePullSecrets, and Secrets that nodes use to mount volumes, such as secretRef of csi or
//     azureFile. These are credentials of the node, which no container sees, and they can be
//     renewed at any time. Digests cover the images, and the data of a volume is not part of a
//     release.
//   - ephemeralContainers, because a template cannot have any.
package configcopy
