// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package checks

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"

	"github.com/countersign/countersign/api/v1alpha2"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// caReader reads CA certificates from ConfigMaps and Secrets.
type caReader struct {
	reader client.Reader
	cache  readCache[caRef, *x509.CertPool]
}

// caRef names the key of a ConfigMap or Secret that contains CA certificates.
type caRef struct {
	namespace string
	ca        v1alpha2.CheckCA
}

// tlsConfig returns the TLS configuration of a check, or nil if the check does not use TLS. Its
// errors are unclear, because they say nothing about the Pods.
func (a *caReader) tlsConfig(ctx context.Context, namespace string, c *v1alpha2.CheckTLS) (*tls.Config, error) {
	if c == nil {
		return nil, nil
	}
	config := &tls.Config{MinVersion: tls.VersionTLS12, ServerName: c.ServerName}
	switch {
	case c.CA != nil && c.ServerName != "":
		ref := caRef{namespace, *c.CA}
		pool, err := a.cache.get(ctx, ref, func(ctx context.Context) (*x509.CertPool, error) {
			return a.readCertPool(ctx, ref)
		})
		if err != nil {
			return nil, err
		}
		config.RootCAs = pool
	case c.CA == nil && c.InsecureSkipVerify:
		config.InsecureSkipVerify = true
	default:
		return nil, unclearErrorf("tls cannot verify the certificate; set ca and serverName, or insecureSkipVerify: true")
	}
	return config, nil
}

func (a *caReader) readCertPool(ctx context.Context, ref caRef) (*x509.CertPool, error) {
	pem, err := a.readPEM(ctx, ref)
	if err != nil {
		return nil, err
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(pem) {
		return nil, unclearErrorf("key %s of %s %s contains no PEM certificates, but tls.ca uses it",
			ref.ca.KeyName(), ref.ca.Kind, ref.ca.Name)
	}
	return pool, nil
}

// readPEM returns the data of a key. It hides errors of the API server, because they could reveal
// data of a Secret.
func (a *caReader) readPEM(ctx context.Context, ref caRef) ([]byte, error) {
	key := types.NamespacedName{Namespace: ref.namespace, Name: ref.ca.Name}
	var data map[string][]byte
	var err error
	switch ref.ca.Kind {
	case v1alpha2.ConfigMap:
		var m corev1.ConfigMap
		err = a.reader.Get(ctx, key, &m)
		data = m.BinaryData
		if text, found := m.Data[ref.ca.KeyName()]; found {
			data = map[string][]byte{ref.ca.KeyName(): []byte(text)}
		}
	case v1alpha2.Secret:
		var s corev1.Secret
		err = a.reader.Get(ctx, key, &s)
		data = s.Data
	default:
		err = fmt.Errorf("unknown kind")
	}
	value, found := data[ref.ca.KeyName()]
	switch {
	case apierrors.IsNotFound(err):
		return nil, unclearErrorf("%s %s does not exist, but tls.ca uses it; create it", ref.ca.Kind, ref.ca.Name)
	case err != nil:
		return nil, unclearErrorf("the operator cannot read %s %s, which tls.ca uses", ref.ca.Kind, ref.ca.Name)
	case !found:
		return nil, unclearErrorf("%s %s has no key %s, but tls.ca uses it", ref.ca.Kind, ref.ca.Name, ref.ca.KeyName())
	default:
		return value, nil
	}
}
