// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package configcopy manages the references of a Pod template to ConfigMaps and Secrets. A release
// uses immutable copies of these objects, so that nobody can change the configuration of
// approved Pods:
//
//	sources, live := configcopy.Split(spec)                       // what does the template use?
//	copies, missing := configcopy.Resolve(owner, sources, found)  // which copies does it need?
//	configcopy.Rewrite(&template, copies)                         // use the copies instead
//
// One kind of copy changes: that of a Secret that people approved as rotating. It takes each value whose last
// writer is a trusted program. Secrets decides that, and keeps the copy's identity, so the revision stays the same.
//
// It is pure. It covers all references that give a container its environment or files: env, envFrom,
// and the volumes configMap, secret and projected. It does not cover:
//
//   - imagePullSecrets, and Secrets that nodes use to mount volumes, such as secretRef of csi or
//     azureFile. These are credentials of the node, which no container sees, and they can be
//     renewed at any time. Digests cover the images, and the data of a volume is not part of a
//     release.
//   - ephemeralContainers, because a template cannot have any.
package configcopy
