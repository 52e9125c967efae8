// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package checks

import (
	"context"
	"encoding/base64"
	"net/url"
	"strings"

	"github.com/countersign/countersign/api/v1alpha2"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// prometheusServer has everything that is needed to send a request to a Prometheus.
type prometheusServer struct {
	server
	url     *url.URL
	headers []v1alpha2.HTTPHeader
}

// findPrometheus returns the Prometheus of a check. A Release can name only a Service. Headers, a login and other
// addresses come from the current CheckTemplate, together with its CA. So a team cannot influence where a login goes.
func (a *asker) findPrometheus(ctx context.Context, namespace string, check v1alpha2.Check) (s prometheusServer, err error) {
	c := *check.Prometheus
	fromTemplate := check.TemplateRef != nil
	if fromTemplate {
		c, err = a.templates.get(ctx, check.TemplateRef.Name)
		if err != nil {
			return s, err
		}
		for _, h := range c.HTTPHeaders {
			value := strings.ReplaceAll(h.Value, v1alpha2.QueryNamespace, namespace)
			s.headers = append(s.headers, v1alpha2.HTTPHeader{Name: h.Name, Value: value})
		}
		namespace = a.templates.namespace // of the CA certificates
	}

	s.url, err = url.Parse(c.Address)
	if err != nil || (s.url.Scheme != "http" && s.url.Scheme != "https") {
		return s, unclearErrorf("address is not a URL; use http://<service>.<namespace>.svc:<port>")
	}
	config, err := a.cas.tlsConfig(ctx, namespace, c.TLS)
	if err != nil {
		return s, err
	}

	s.server = server{name: "Prometheus", bodyLimit: bodyLimit}
	if fromTemplate {
		err = s.connectByTemplate(ctx, a, s.url, config)
	} else {
		err = s.connectToService(ctx, &a.services, s.url, config)
	}
	return s, err
}

// templateReader reads CheckTemplates, and their logins from the operator's namespace.
type templateReader struct {
	reader    client.Reader
	namespace string
	cache     readCache[string, v1alpha2.PrometheusCheck]
	endpoints readCache[string, apiEndpoint]
}

// get returns the content of a CheckTemplate, with its login as a header.
func (t *templateReader) get(ctx context.Context, name string) (v1alpha2.PrometheusCheck, error) {
	return t.cache.get(ctx, name, func(ctx context.Context) (v1alpha2.PrometheusCheck, error) {
		template, err := t.readTemplate(ctx, name)
		c := ptr.Deref(template.Spec.Prometheus, v1alpha2.PrometheusCheck{})
		switch {
		case err != nil:
			return c, err
		case template.Spec.Prometheus == nil:
			return c, unclearErrorf("CheckTemplate %s has no prometheus any more; ask the platform team to restore it", name)
		case c.SecretRef == nil:
			return c, nil
		}
		login, err := t.readAuthorization(ctx, types.NamespacedName{Namespace: t.namespace, Name: c.SecretRef.Name})
		c.HTTPHeaders = append(c.HTTPHeaders, v1alpha2.HTTPHeader{Name: "Authorization", Value: login})
		return c, err
	})
}

func (t *templateReader) readTemplate(ctx context.Context, name string) (template v1alpha2.CheckTemplate, err error) {
	err = t.reader.Get(ctx, types.NamespacedName{Name: name}, &template)
	switch {
	case apierrors.IsNotFound(err):
		return template, unclearErrorf("CheckTemplate %s does not exist; ask the platform team to create it", name)
	case err != nil:
		return template, unclearErrorf("the operator cannot read CheckTemplate %s", name)
	}
	return template, nil
}

// readAuthorization returns the value of the header Authorization. It reads only fixed keys, which the operator's own Secrets lack.
func (t *templateReader) readAuthorization(ctx context.Context, key types.NamespacedName) (string, error) {
	var secret corev1.Secret
	err := t.reader.Get(ctx, key, &secret)
	value := func(key string) string { return strings.TrimRight(string(secret.Data[key]), "\r\n") }
	token := value(corev1.ServiceAccountTokenKey)
	user := value(corev1.BasicAuthUsernameKey)
	password := value(corev1.BasicAuthPasswordKey)
	switch {
	case apierrors.IsNotFound(err):
		return "", unclearErrorf("Secret %s does not exist, but secretRef uses it; ask the platform team to create it", key)
	case err != nil:
		return "", unclearErrorf("the operator cannot read Secret %s, which secretRef uses", key)
	case token != "":
		return "Bearer " + token, nil
	case user != "":
		return "Basic " + base64.StdEncoding.EncodeToString([]byte(user+":"+password)), nil
	}
	return "", unclearErrorf("Secret %s has no credentials; ask the platform team to add the key token, or username and password", key)
}
