// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"crypto"
	"crypto/ed25519"
	"crypto/x509"
	"encoding/pem"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/countersign/countersign/controllers/rules/attestation"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"
)

// TestMain runs the plugin instead of the tests if a script calls this binary by the plugin's name.
func TestMain(m *testing.M) {
	if filepath.Base(os.Args[0]) == "kubectl-countersign" {
		main()
		return
	}
	m.Run()
}

// recipe has the parts of a pipeline for GitHub Actions or GitLab CI that sign.
type recipe struct {
	Env  map[string]string
	Jobs struct {
		Sign struct{ Steps []struct{ Run string } }
	}

	Variables map[string]string
	Default   struct {
		BeforeScript []string `json:"before_script"`
	}
	Sign struct{ Script []string }
}

// signingScript returns the commands of a recipe's signing job after the installation of the plugin, with its variables.
func signingScript(t *testing.T, host string) (string, map[string]string) {
	t.Helper()
	raw, err := os.ReadFile("../../config/samples/pipelines/" + host + "/attest.yaml")
	if err != nil {
		t.Fatal(err)
	}
	documents := strings.Split(string(raw), "\n---\n")
	var r recipe
	if err := yaml.Unmarshal([]byte(documents[len(documents)-1]), &r); err != nil {
		t.Fatal(err)
	}
	if host == "gitlab" {
		return strings.Join(append(r.Default.BeforeScript, r.Sign.Script[1:]...), "\n"), r.Variables
	}
	return r.Jobs.Sign.Steps[len(r.Jobs.Sign.Steps)-1].Run, r.Env
}

// recipeWorld creates the repositories and the results of the first job. Somebody merges another commit after the build.
const recipeWorld = `
ln -s "$PLUGIN" kubectl-countersign
git init -q -b main seed && cd seed
git config user.name Alice && git config user.email alice@example.com
mkdir shop ../built && echo 1 >shop/file && git add . && git commit -qm Built
git rev-parse HEAD | tee ../built/commit
echo 2 >shop/file && git commit -qam Later
for project in acme/shop acme/config platform/attestations; do git clone -q --bare . "../$project.git"; done
cd ..
echo "$DIGEST" >built/digest
echo "$PEM" >signing.key
sed "s/demoapp:v1/demoapp@$DIGEST/" "$SAMPLE" >built/rendered.yaml
`

// recipeRunners do the part of each host.
var recipeRunners = map[string]string{
	"github": `git clone -q acme/shop.git source && git -C source checkout -q "$(cat built/commit)"
git clone -q platform/attestations.git attestations
export SIGNING_KEY=$PEM
`,
	"gitlab": "SIGNING_KEY=$PWD/signing.key CI_SERVER_URL=file://$PWD\n",
}

func TestRecipesPublishAnAttestationOfTheBuiltCommit(t *testing.T) {
	public, private, _ := ed25519.GenerateKey(nil)
	der, _ := x509.MarshalPKCS8PrivateKey(private)
	plugin, _ := os.Executable()
	sample, _ := filepath.Abs("../../config/samples/release.yaml")
	hex := strings.Repeat("1", 64)
	for host, runner := range recipeRunners {
		for subject, want := range map[string]struct{ file, name string }{
			"image":     {"image-" + hex + ".yaml", "registry.example.com/shop/api"},
			"manifests": {"manifests.yaml", "release:shop/shop"},
		} {
			t.Run(host+" "+subject, func(t *testing.T) {
				script, variables := signingScript(t, host)
				dir := t.TempDir()
				shell := func(script string) string {
					t.Helper()
					var stderr strings.Builder
					cmd := exec.CommandContext(t.Context(), "bash", "-ec", script)
					cmd.Dir, cmd.Stderr = dir, &stderr
					for name, value := range variables {
						cmd.Env = append(cmd.Env, name+"="+value)
					}
					cmd.Env = append(cmd.Env, "HOME="+dir, "TMPDIR="+dir, "PATH="+dir+":"+os.Getenv("PATH"), "PLUGIN="+plugin, "SAMPLE="+sample,
						"SUBJECT="+subject, "DIGEST=sha256:"+hex, "PEM="+string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})))
					out, err := cmd.Output()
					if err != nil {
						t.Fatalf("%v\n%s%s", err, out, stderr.String())
					}
					return strings.TrimSpace(string(out))
				}
				built := shell(recipeWorld)
				shell(runner + script)

				var published corev1.ConfigMap
				if err := yaml.Unmarshal([]byte(shell("git -C platform/attestations.git show main:shop/"+want.file)), &published); err != nil {
					t.Fatal(err)
				}
				envelopes := attestation.Envelopes(&published)
				if published.Namespace != "shop" || len(envelopes) != 1 {
					t.Fatalf("the ConfigMap has namespace %q and %d attestations, want shop and 1", published.Namespace, len(envelopes))
				}
				for _, envelope := range envelopes {
					statement, _, err := attestation.Open(envelope, []crypto.PublicKey{public})
					if err != nil {
						t.Fatal(err)
					}
					if name, commit := statement.Subject[0].Name, statement.Predicate.Commit; name != want.name || commit != built {
						t.Errorf("it attests %s at %s, want %s at %s", name, commit, want.name, built)
					}
				}
			})
		}
	}
}
