// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package checks

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"

	"github.com/countersign/countersign/api/v1alpha1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// authorities reads CA certificates from ConfigMaps and Secrets.
type authorities struct {
	reader client.Reader
	recent recent[authority, *x509.CertPool]
}

type authority struct {
	namespace string
	ca        v1alpha1.CheckCA
}

// config returns the TLS configuration of a check, or nil if the check does not use TLS. Its
// errors are unclear, because they say nothing about the Pods.
//
//guard:i8
func (a *authorities) config(ctx context.Context, namespace string, c *v1alpha1.CheckTLS) (*tls.Config, error) {
	if c == nil {
		return nil, nil
	}
	config := &tls.Config{MinVersion: tls.VersionTLS12, ServerName: c.ServerName}
	switch {
	case c.CA != nil && c.ServerName != "":
		of := authority{namespace, *c.CA}
		pool, err := a.recent.get(ctx, of, func(ctx context.Context) (*x509.CertPool, error) { return a.roots(ctx, of) })
		if err != nil {
			return nil, err
		}
		config.RootCAs = pool
	case c.CA == nil && c.InsecureSkipVerify:
		config.InsecureSkipVerify = true
	default:
		return nil, unclearf("tls cannot verify the certificate; set ca and serverName, or insecureSkipVerify: true")
	}
	return config, nil
}

func (a *authorities) roots(ctx context.Context, of authority) (*x509.CertPool, error) {
	pem, err := a.read(ctx, of)
	if err != nil {
		return nil, err
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(pem) {
		return nil, unclearf("key %s of %s %s contains no PEM certificates, but tls.ca uses it", of.ca.KeyName(), of.ca.Kind, of.ca.Name)
	}
	return pool, nil
}

// read returns the data of a key. It hides errors of the API server, because they could reveal
// data of a Secret.
func (a *authorities) read(ctx context.Context, of authority) ([]byte, error) {
	key := types.NamespacedName{Namespace: of.namespace, Name: of.ca.Name}
	var data map[string][]byte
	var err error
	switch of.ca.Kind {
	case v1alpha1.ConfigMap:
		var m corev1.ConfigMap
		err = a.reader.Get(ctx, key, &m)
		data = m.BinaryData
		if text, is := m.Data[of.ca.KeyName()]; is {
			data = map[string][]byte{of.ca.KeyName(): []byte(text)}
		}
	case v1alpha1.Secret:
		var s corev1.Secret
		err = a.reader.Get(ctx, key, &s)
		data = s.Data
	default:
		err = fmt.Errorf("unknown kind")
	}
	switch value, is := data[of.ca.KeyName()]; {
	case apierrors.IsNotFound(err):
		return nil, unclearf("%s %s does not exist, but tls.ca uses it; create it", of.ca.Kind, of.ca.Name)
	case err != nil:
		return nil, unclearf("the operator cannot read %s %s, which tls.ca uses", of.ca.Kind, of.ca.Name)
	case !is:
		return nil, unclearf("%s %s has no key %s, but tls.ca uses it", of.ca.Kind, of.ca.Name, of.ca.KeyName())
	default:
		return value, nil
	}
}
