// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package interfaces

import (
	"crypto/ed25519"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/countersign/countersign/test/framework"
)

// measureOffline times the commands that read only files.
func (b *bench) measureOffline() {
	for _, s := range sizes {
		a := application{namespace: "shop", deployments: 30 * int(s), configs: 6 * int(s), version: 1}
		_, manifests := b.writeChart(a.objects(b.random(1)))
		label := baseline{"kubectl label --local", b.timeKubectl(0, "label", "--local", "-f", manifests, "a=b", "-o", "name").wall}
		b.table.add("init", a.describe(), b.timeCommand(0, b.plugin, "init", "-f", manifests, "--context", framework.Developer), label)

		commits := 200 * int(s)
		checkout := b.newRepository(commits)
		attest := b.timeCommand(0, b.plugin, "attest", "--key", b.newKey(), "--checkout", checkout, "--trust-commits",
			"--repository", "https://git.example.com/shop/api", "--image", image(1))
		b.table.add("attest", fmt.Sprint(commits, " commits"), attest, baseline{"git log", b.timeCommand(0, "git", "-C", checkout, "log").wall})
	}
}

func (b *bench) newKey() (file string) {
	_, key, err := ed25519.GenerateKey(nil)
	framework.Must(b.t, err)
	encoded, err := x509.MarshalPKCS8PrivateKey(key)
	framework.Must(b.t, err)
	file = filepath.Join(b.t.TempDir(), "attest.key")
	framework.Must(b.t, os.WriteFile(file, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: encoded}), 0o600))
	return file
}

// newRepository returns a Git repository whose commits each change one file. The format is that of git fast-import.
func (b *bench) newRepository(commits int) (dir string) {
	dir = b.t.TempDir()
	b.timeCommand(0, "git", "init", "--quiet", "--initial-branch=main", dir)
	random := b.random(2)
	var stream strings.Builder
	for i := range commits {
		fmt.Fprintf(&stream, "commit refs/heads/main\ncommitter Developer <dev%d@example.com> %d +0000\n", random.IntN(20), 1700000000+i)
		fmt.Fprintf(&stream, "data <<END\nSHOP-%d change\nEND\nM 644 inline src/%d/%d\ndata <<END\n%[1]d\nEND\n", i, random.IntN(50), random.IntN(40))
	}
	load := b.command("git", "-C", dir, "fast-import", "--quiet")
	load.Stdin = strings.NewReader(stream.String())
	framework.Must(b.t, load.Run())
	return dir
}
