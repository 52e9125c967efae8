// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package certs

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
)

const (
	authorityLife = 5 * 365 * 24 * time.Hour
	leafLife      = 90 * 24 * time.Hour
	// clockSlack is for clients whose clock is behind. They accept a new certificate immediately.
	clockSlack = time.Hour

	authorityCert = "ca.crt"
	authorityKey  = "ca.key"

	pemCertificate = "CERTIFICATE"
	pemKey         = "PRIVATE KEY"
)

// hosts are the DNS names and IP addresses of a serving certificate.
type hosts struct {
	DNSNames []string
	IPs      []net.IP
}

// renewIfDue returns the data of the Secret with valid certificates, and whether it changed. A new CA
// becomes the first one in the bundle. Earlier CAs stay in the bundle until they expire, because
// replicas may still use their certificates.
//
// For example, after 60 of its 90 days the serving certificate is due, and the same CA signs a new one. After 40 of
// its 60 months the CA is due. A new CA then signs a new serving certificate, and the bundle has both CAs for 20 months.
func renewIfDue(data map[string][]byte, h hosts, now time.Time) (map[string][]byte, bool, error) {
	bundle := unexpiredAuthorities(data[authorityCert], now)
	ca, key, err := currentAuthority(data)
	if err != nil || isDueForRenewal(ca, now) {
		if ca, key, err = newAuthority(now); err != nil {
			return nil, false, err
		}
		bundle = append([]*x509.Certificate{ca}, bundle...)
	}

	leaf := data[corev1.TLSCertKey]
	leafKey := data[corev1.TLSPrivateKeyKey]
	if !canKeepLeaf(leaf, leafKey, ca, h, now) {
		if leaf, leafKey, err = newLeaf(ca, key, h, now); err != nil {
			return nil, false, err
		}
	}

	keyPEM, err := encodeKey(key)
	if err != nil {
		return nil, false, err
	}
	next := map[string][]byte{
		authorityCert:           encodeCerts(bundle),
		authorityKey:            keyPEM,
		corev1.TLSCertKey:       leaf,
		corev1.TLSPrivateKeyKey: leafKey,
	}
	changed := false
	for name, value := range next {
		changed = changed || !bytes.Equal(value, data[name])
	}
	return next, changed, nil
}

// unexpiredAuthorities returns the CAs in a bundle that have not expired.
func unexpiredAuthorities(bundle []byte, now time.Time) (certs []*x509.Certificate) {
	for block, rest := pem.Decode(bundle); block != nil; block, rest = pem.Decode(rest) {
		if c, err := x509.ParseCertificate(block.Bytes); err == nil && c.IsCA && now.Before(c.NotAfter) {
			certs = append(certs, c)
		}
	}
	return certs
}

// currentAuthority returns the first CA of the bundle and its key.
func currentAuthority(data map[string][]byte) (*x509.Certificate, *ecdsa.PrivateKey, error) {
	pair, err := tls.X509KeyPair(data[authorityCert], data[authorityKey])
	if err != nil {
		return nil, nil, err
	}
	key, ok := pair.PrivateKey.(*ecdsa.PrivateKey)
	if !ok || !pair.Leaf.IsCA {
		return nil, nil, errors.New("not an authority")
	}
	return pair.Leaf, key, nil
}

// isDueForRenewal reports whether two thirds of a certificate's lifetime are over.
func isDueForRenewal(c *x509.Certificate, now time.Time) bool {
	return now.After(c.NotBefore.Add(c.NotAfter.Sub(c.NotBefore) * 2 / 3))
}

// canKeepLeaf reports whether the serving certificate can stay. Its key has to match, the CA has to have
// signed it, and it has to cover all hosts.
func canKeepLeaf(cert, key []byte, ca *x509.Certificate, h hosts, now time.Time) bool {
	pair, err := tls.X509KeyPair(cert, key)
	if err != nil || pair.Leaf.CheckSignatureFrom(ca) != nil || isDueForRenewal(pair.Leaf, now) {
		return false
	}
	for _, name := range h.DNSNames {
		if pair.Leaf.VerifyHostname(name) != nil {
			return false
		}
	}
	return !slices.ContainsFunc(h.IPs, func(ip net.IP) bool { return pair.Leaf.VerifyHostname(ip.String()) != nil })
}

func newAuthority(now time.Time) (*x509.Certificate, *ecdsa.PrivateKey, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, nil, fmt.Errorf("generate key: %w", err)
	}
	template := &x509.Certificate{
		Subject:               pkix.Name{CommonName: "countersign-webhook-ca"},
		NotBefore:             now.Add(-clockSlack),
		NotAfter:              now.Add(authorityLife),
		KeyUsage:              x509.KeyUsageCertSign | x509.KeyUsageDigitalSignature,
		BasicConstraintsValid: true,
		IsCA:                  true,
	}
	cert, err := issueCertificate(template, template, key, key)
	return cert, key, err
}

func newLeaf(ca *x509.Certificate, caKey *ecdsa.PrivateKey, h hosts, now time.Time) (cert, key []byte, err error) {
	leafKey, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, nil, fmt.Errorf("generate key: %w", err)
	}
	template := &x509.Certificate{
		Subject:               pkix.Name{CommonName: "countersign-webhook"},
		DNSNames:              h.DNSNames,
		IPAddresses:           h.IPs,
		NotBefore:             now.Add(-clockSlack),
		NotAfter:              now.Add(leafLife),
		KeyUsage:              x509.KeyUsageDigitalSignature,
		ExtKeyUsage:           []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
		BasicConstraintsValid: true,
	}
	leaf, err := issueCertificate(template, ca, leafKey, caKey)
	if err != nil {
		return nil, nil, err
	}
	key, err = encodeKey(leafKey)
	return encodeCerts([]*x509.Certificate{leaf}), key, err
}

// issueCertificate creates a certificate for key, signed with the parent's key. Package x509 gives it a random serial number.
func issueCertificate(template, parent *x509.Certificate, key, parentKey *ecdsa.PrivateKey) (*x509.Certificate, error) {
	der, err := x509.CreateCertificate(rand.Reader, template, parent, key.Public(), parentKey)
	if err != nil {
		return nil, fmt.Errorf("issue certificate: %w", err)
	}
	return x509.ParseCertificate(der)
}

func encodeCerts(certs []*x509.Certificate) (out []byte) {
	for _, c := range certs {
		out = append(out, pem.EncodeToMemory(&pem.Block{Type: pemCertificate, Bytes: c.Raw})...)
	}
	return out
}

func encodeKey(key any) ([]byte, error) {
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return nil, fmt.Errorf("encode key: %w", err)
	}
	return pem.EncodeToMemory(&pem.Block{Type: pemKey, Bytes: der}), nil
}
