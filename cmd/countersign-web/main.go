// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Command countersign-web serves the optional web pages (docs/operations/web-ui.md). The image has it as /web.
//
// It is a separate binary, because HTML templates keep the Go linker from removing unused methods. With the
// web UI in their binary, the operator and the webhook would each need about 27 MiB more.
package main

import (
	"context"
	"crypto/tls"
	"errors"
	"flag"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/cmd/countersign-web/server"
	"github.com/countersign/countersign/internal/approval/identity"
	"github.com/countersign/countersign/internal/client/pages"
	"github.com/countersign/countersign/internal/server/serve"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"golang.org/x/sync/errgroup"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/util/cert"
)

type options struct {
	site    pages.Options
	oidc    server.OIDC
	cluster rest.Config

	address       string
	healthAddress string
	secretsDir    string

	// complete parses these flags into site and oidc.
	namespaces string
	scopes     string
	logins     string
	people     string
	automation string
}

func main() {
	o := &options{}
	flags := flag.NewFlagSet("countersign-web", flag.ExitOnError)
	inCluster := "https://" + net.JoinHostPort(os.Getenv("KUBERNETES_SERVICE_HOST"), os.Getenv("KUBERNETES_SERVICE_PORT"))
	flags.StringVar(&o.oidc.URL, "url", "", "external URL of the web UI, such as https://countersign.example.com")
	flags.StringVar(&o.oidc.Issuer, "issuer", "", "URL of the OpenID Connect issuer")
	flags.StringVar(&o.oidc.ClientID, "client-id", "", "ID of the client at the issuer")
	flags.StringVar(&o.scopes, "scopes", "email profile", "scopes in addition to openid, separated by spaces")
	flags.BoolVar(&o.oidc.AccessToken, "access-token", false, "send the access token to the API server instead of the ID token")
	flags.StringVar(&o.secretsDir, "secrets", "/etc/countersign/web",
		"directory with the file cookie-key, and optionally client-secret and the issuer's ca.crt")
	flags.StringVar(&o.cluster.Host, "api-server", inCluster, "URL of the API server")
	flags.StringVar(&o.cluster.CAFile, "api-server-ca", "/etc/countersign/cluster/ca.crt",
		"file with the CA certificates of the API server")
	flags.StringVar(&o.site.Cluster, "cluster-name", "", "name of the cluster in the header of each page")
	flags.StringVar(&o.site.SystemNamespace, "namespace", "countersign-system", "namespace of the operator")
	flags.StringVar(&o.namespaces, "namespaces", "", "namespaces for users who cannot list all Releases, separated by spaces")
	flags.StringVar(&o.logins, "logins", identity.DefaultLogins, "the same value as for the operator")
	flags.StringVar(&o.people, "people", identity.DefaultPeople, "the same value as for the operator")
	flags.StringVar(&o.automation, "automation", "", "the same value as for the operator")
	flags.StringVar(&o.address, "bind-address", ":8080", "listen address of the web UI, without TLS")
	flags.StringVar(&o.healthAddress, "health-probe-bind-address", ":8081", "address for /healthz and /metrics")
	serve.Main(flags, o.run)
}

// complete validates the flags, and fills in the options that derive from them.
func (o *options) complete() (err error) {
	if o.oidc.URL, err = v1alpha2.ParseSite(o.oidc.URL); err != nil {
		return fmt.Errorf("--url: %w", err)
	}
	if !strings.HasPrefix(o.oidc.Issuer, "https://") || o.oidc.ClientID == "" {
		return errors.New("set --client-id, and --issuer to a URL with https")
	}
	if o.site.Logins, err = identity.ParseLogins(o.logins); err != nil {
		return err
	}
	if o.site.People, err = identity.ParseRule(o.people, o.automation); err != nil {
		return err
	}
	o.site.Namespaces = strings.Fields(o.namespaces)
	o.oidc.Scopes = strings.Fields(o.scopes)
	o.cluster.DisableCompression = true
	return o.readSecrets()
}

// readSecrets reads the key for cookies, and the optional files for the connection to the issuer.
func (o *options) readSecrets() (err error) {
	if o.oidc.CookieKey, err = os.ReadFile(filepath.Join(o.secretsDir, "cookie-key")); err != nil {
		return fmt.Errorf("read the key for cookies: %w", err)
	}
	secret, err := os.ReadFile(filepath.Join(o.secretsDir, "client-secret"))
	if err != nil && !os.IsNotExist(err) {
		return fmt.Errorf("read the secret of the client: %w", err)
	}
	authorities, err := cert.NewPool(filepath.Join(o.secretsDir, "ca.crt"))
	if err != nil && !os.IsNotExist(err) {
		return fmt.Errorf("read the CA certificates of the issuer: %w", err)
	}
	o.oidc.ClientSecret = strings.TrimSpace(string(secret))
	o.oidc.Client = &http.Client{Timeout: 10 * time.Second, Transport: &http.Transport{
		Proxy: http.ProxyFromEnvironment, TLSClientConfig: &tls.Config{RootCAs: authorities},
	}}
	return nil
}

func (o *options) run(ctx context.Context) error {
	if err := o.complete(); err != nil {
		return err
	}
	handler, err := server.New(&o.cluster, o.site, o.oidc)
	if err != nil {
		return err
	}
	// The metrics need no login, because this process could not verify one. They name no people and no Releases.
	times := prometheus.NewHistogramVec(prometheus.HistogramOpts{
		Name: "countersign_web_request_duration_seconds", Help: "Duration of requests to the web UI.",
	}, []string{"code", "method"})
	prometheus.MustRegister(times)
	health := http.NewServeMux()
	health.Handle("GET /metrics", promhttp.Handler())
	health.HandleFunc("GET /healthz", func(http.ResponseWriter, *http.Request) {})

	site, err := serve.Listen("the web UI", o.address, nil, promhttp.InstrumentHandlerDuration(times, handler))
	if err != nil {
		return err
	}
	site.Server.MaxHeaderBytes = pages.HeaderBytes
	probes, err := serve.Listen("health probes", o.healthAddress, nil, health)
	if err != nil {
		return err
	}
	servers, ctx := errgroup.WithContext(ctx)
	servers.Go(func() error { return probes.Start(ctx) })
	servers.Go(func() error { return site.Start(ctx) })
	return servers.Wait()
}
