// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package signer

import (
	"crypto"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-containerregistry/pkg/registry"

	"github.com/countersign/countersign/hack/cluster/build"
	"github.com/countersign/countersign/hack/cluster/process"
	"github.com/countersign/countersign/test/e2e/pipelines/gitea"
	"github.com/countersign/countersign/test/framework"
)

func TestMain(m *testing.M) { framework.Main(m) }

const (
	samples = "../../../../config/samples/pipelines"
	// imageBot is an ordinary account in the team of the developers.
	imageBot = "updater"
)

var condaPackages = []string{
	"gitea=1.25.5", "vault=2.0.1", "cosign=3.0.4", "buildah=1.43.0", "kustomize=5.8.1", "kubernetes-helm=3.19.0",
	"netavark", "jq", "xz", "curl",
}

// platform is what the platform team sets up once for all services.
type platform struct {
	host                 *gitea.Host
	signer, attestations *gitea.Repository
	issuer               *issuer
	// dir has the files of the test. vault and registry are addresses.
	dir, vault, registry string
	// machine has the variables of the machines that run the jobs.
	machine []string
}

// newPlatform follows docs/security/pipelines.md for a host, which is github or gitlab. claims are those of an honest signing job.
func newPlatform(t *testing.T, host string, claims map[string]any) *platform {
	p := &platform{dir: t.TempDir()}
	conda := installTools(t)

	p.host = gitea.Start(t, p.dir, "dana", "mallory", "alice", "bob", imageBot, "signer")
	images := httptest.NewServer(registry.New(registry.Logger(log.New(io.Discard, "", 0))))
	t.Cleanup(images.Close)
	p.registry = images.Listener.Addr().String()
	p.issuer = startIssuer(t, claims)
	p.startVault(t, host)
	p.prepareMachine(t, conda)

	p.attestations = p.host.Repository("attestations", map[string]string{"README": "Signed ConfigMaps\n"})
	adapt := strings.NewReplacer("https://vault.example.com", p.vault, "registry.example.com", p.registry,
		"github:updater#4711", p.host.Account(imageBot))
	files := map[string]string{
		"signer.sh":                     readSample(t, "signer/signer.sh"),
		"action.yaml":                   readSample(t, "signer/action.yaml"),
		".github/workflows/attest.yaml": readSample(t, "github/attest.yaml"),
	}
	for _, name := range []string{"settings.sh", "services/cart.json", "services/search.json"} {
		files[name] = adapt.Replace(readSample(t, "signer/"+name))
	}
	p.signer = p.host.Repository("signer", files)
	return p
}

// installTools puts all tools on the PATH, and returns the prefix of those from conda-forge.
func installTools(t *testing.T) string {
	framework.RequireRoot(t) // for Buildah
	framework.RequirePackages(t, "git")
	conda, err := build.CondaEnvironment(framework.Context(), t.Output(), condaPackages...)
	framework.Must(t, err)
	t.Setenv("PATH", filepath.Dir(framework.PluginBinary(t))+":"+conda+"/bin:"+os.Getenv("PATH"))
	return conda
}

// prepareMachine lets Buildah work without a container runtime, and without TLS.
func (p *platform) prepareMachine(t *testing.T, conda string) {
	home := filepath.Join(p.dir, "home")
	dir := filepath.Join(home, ".config/containers")
	writeFiles(t, dir, map[string]string{
		"policy.json":     `{"default": [{"type": "insecureAcceptAnything"}]}`,
		"storage.conf":    fmt.Sprintf("[storage]\ndriver = 'vfs'\ngraphroot = '%s/graph'\nrunroot = '%[1]s/run'\n", home),
		"registries.conf": fmt.Sprintf("[[registry]]\nlocation = '%s'\ninsecure = true\n", p.registry),
		"containers.conf": fmt.Sprintf("[engine]\nhelper_binaries_dir = ['%s/lib/podman']\n[network]\nnetwork_config_dir = '%s'\n", conda, home),
	})
	p.machine = []string{
		"HOME=" + home, "PATH=" + os.Getenv("PATH"), "GITEA_SERVER_URL=" + p.host.URL, "BUILDAH_ISOLATION=chroot",
		"CONTAINERS_STORAGE_CONF=" + dir + "/storage.conf", "CONTAINERS_CONF=" + dir + "/containers.conf",
	}
}

func (p *platform) startVault(t *testing.T, host string) {
	address := fmt.Sprint("127.0.0.1:", framework.FreePort(t))
	p.vault = "http://" + address
	server, err := process.Start(process.Spec{Name: "vault", Path: "vault", Log: filepath.Join(p.dir, "vault.log"), Args: []string{
		"server", "-dev", "-dev-no-store-token", "-dev-root-token-id=root", "-dev-listen-address=" + address,
	}})
	framework.Must(t, err)
	t.Cleanup(func() { server.Stop(5 * time.Second) })
	framework.Eventually(t, "Vault is ready", func() error {
		_, err := run("", p.vaultAdmin(), "vault", "read", "sys/mounts/secret")
		return err
	})

	tokens := []string{
		"READ_TOKEN=" + p.newToken("read:repository", "read:issue", "read:organization"),
		"PUBLISH_TOKEN=" + p.newToken("write:repository"),
	}
	_, err = run(samples, append(p.vaultAdmin(), tokens...), "signer/vault.sh", p.issuer.URL, host+"/vault-role.json", "staging", "production")
	framework.Must(t, err)
}

func (p *platform) vaultAdmin() []string {
	return []string{"PATH=" + os.Getenv("PATH"), "HOME=" + p.dir, "VAULT_ADDR=" + p.vault, "VAULT_TOKEN=root"}
}

func (p *platform) newToken(scopes ...string) string {
	var token struct{ Sha1 string }
	p.host.Call("signer", "POST", "users/signer/tokens", map[string]any{"name": rand.Text(), "scopes": scopes}, &token)
	return token.Sha1
}

// publicKey runs the command from docs/security/pipelines.md.
func (p *platform) publicKey(t *testing.T, name string) string {
	env := append(p.vaultAdmin(), "TRANSIT_SECRET_ENGINE_PATH=signer-keys")
	key, err := run("", env, "cosign", "public-key", "--key", "hashivault://"+name)
	framework.Must(t, err)
	return key
}

// checkVaultRefuses changes one claim of an honest signing job at a time.
func (p *platform) checkVaultRefuses(t *testing.T, changes [][2]string) {
	logIn := func(change map[string]any) error {
		_, err := run("", p.vaultAdmin(), "vault", "write", "auth/signer/login", "role=signer", "jwt="+p.issuer.newToken(change))
		return err
	}
	framework.Must(t, logIn(nil))
	for _, change := range changes {
		if logIn(map[string]any{change[0]: change[1]}) == nil {
			t.Errorf("Vault admits a job whose %s is %s", change[0], change[1])
		}
	}
}

// issuer issues ID tokens, as GitHub and GitLab do.
type issuer struct {
	*httptest.Server
	key    *rsa.PrivateKey
	claims map[string]any
}

var encode = base64.RawURLEncoding.EncodeToString

func startIssuer(t *testing.T, claims map[string]any) *issuer {
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	framework.Must(t, err)
	i := &issuer{key: key, claims: claims}
	i.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var answer any
		switch {
		case r.URL.Path == "/.well-known/openid-configuration":
			answer = map[string]any{"issuer": i.URL, "jwks_uri": i.URL + "/keys"}
		case r.URL.Path == "/keys":
			answer = map[string]any{"keys": []any{map[string]any{"kty": "RSA", "e": "AQAB", "n": encode(key.N.Bytes())}}}
		case r.Header.Get("Authorization") == "Bearer request":
			answer = map[string]any{"value": i.newToken(map[string]any{"aud": r.URL.Query().Get("audience")})}
		}
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(answer)
	}))
	t.Cleanup(i.Close)
	return i
}

func (i *issuer) newToken(changes map[string]any) string {
	claims := map[string]any{"iss": i.URL, "aud": "signer", "sub": "job", "iat": time.Now().Unix(), "exp": time.Now().Add(time.Hour).Unix()}
	maps.Copy(claims, i.claims)
	maps.Copy(claims, changes)
	payload, _ := json.Marshal(claims) // it has only plain values
	text := encode([]byte(`{"alg":"RS256"}`)) + "." + encode(payload)
	sum := sha256.Sum256([]byte(text))
	signature, _ := rsa.SignPKCS1v15(nil, i.key, crypto.SHA256, sum[:]) // Vault would refuse an empty signature
	return text + "." + encode(signature)
}

// step runs a subtest on which the later ones build, so its failure ends the test.
func (p *platform) step(t *testing.T, name string, test func(t *testing.T)) {
	passed := t.Run(name, func(t *testing.T) {
		p.host.ReportTo(t)
		test(t)
	})
	if !passed {
		t.FailNow()
	}
}

// run runs a program with only these variables. It returns the standard output, and the error has all output.
func run(dir string, env []string, program string, args ...string) (string, error) {
	var stderr strings.Builder
	cmd := exec.CommandContext(framework.Context(), program, args...)
	cmd.Dir = dir
	cmd.Env = env
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w\n%s%s", program, err, out, &stderr)
	}
	return string(out), nil
}

func readSample(t *testing.T, name string) string {
	raw, err := os.ReadFile(filepath.Join(samples, name))
	framework.Must(t, err)
	return string(raw)
}

func writeFiles(t *testing.T, dir string, files map[string]string) {
	for name, text := range files {
		framework.Must(t, os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o755))
		framework.Must(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644))
	}
}

// wantError fails unless the error has the text.
func wantError(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Fatalf("want an error with %q, got: %v", text, err)
	}
}
