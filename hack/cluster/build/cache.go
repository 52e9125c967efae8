// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package build

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"syscall"
	"time"
)

// CacheDir returns the directory of all cached files: countersign in $COUNTERSIGN_CACHE, or else in
// the user's cache directory.
func CacheDir() (string, error) {
	base := os.Getenv("COUNTERSIGN_CACHE")
	if base == "" {
		var err error
		if base, err = os.UserCacheDir(); err != nil {
			return "", fmt.Errorf("cannot find a cache directory; set COUNTERSIGN_CACHE: %w", err)
		}
	}
	base, err := filepath.Abs(base)
	return filepath.Join(base, "countersign"), err
}

// SourcesVariable names a directory of the repository, for programs that run outside it.
const SourcesVariable = "COUNTERSIGN_SOURCES"

// Sources finds directory hack/cluster of the repository. It looks above [SourcesVariable], above the
// working directory, and above this source file, whose path is in programs built without -trimpath.
func Sources() (string, error) {
	var starts []string
	if dir := os.Getenv(SourcesVariable); dir != "" {
		starts = append(starts, dir)
	}
	if wd, err := os.Getwd(); err == nil {
		starts = append(starts, wd)
	}
	if _, file, _, ok := runtime.Caller(0); ok && filepath.IsAbs(file) {
		starts = append(starts, filepath.Dir(file))
	}
	for _, start := range starts {
		for dir := start; ; dir = filepath.Dir(dir) {
			if _, err := os.Stat(filepath.Join(dir, "hack", "cluster", "kube", "go.mod")); err == nil {
				return filepath.Join(dir, "hack", "cluster"), nil
			}
			if dir == filepath.Dir(dir) {
				break
			}
		}
	}
	return "", errors.New("cannot find hack/cluster; run this command inside the repository")
}

// Root returns the root directory of the repository that [Sources] finds.
func Root() (string, error) {
	sources, err := Sources()
	if err != nil {
		return "", err
	}
	return filepath.Join(sources, "..", ".."), nil
}

// WriteBin writes a file into directory bin of the repository, which git ignores, and returns its
// path. The directory gets the owner of the repository, who can then replace the file after a run
// under sudo.
func WriteBin(name, content string, mode os.FileMode) (string, error) {
	root, err := Root()
	if err != nil {
		return "", err
	}
	bin := filepath.Join(root, "bin")
	if err := os.MkdirAll(bin, 0o755); err != nil {
		return "", err
	}
	var repository syscall.Stat_t
	if syscall.Stat(root, &repository) == nil {
		_ = os.Lchown(bin, int(repository.Uid), int(repository.Gid)) // only root may, and only root has to
	}
	file := filepath.Join(bin, name)
	_ = os.Remove(file)
	return file, os.WriteFile(file, []byte(content), mode)
}

// versionDir returns the cache directory for a version of Kubernetes. It also depends on the build
// options and on the files that match the patterns.
func versionDir(sources, version string, wanted []target, patterns ...string) (string, error) {
	cache, err := CacheDir()
	if err != nil {
		return "", err
	}
	h := sha256.New()
	fmt.Fprintf(h, "%s/%s %v\n", runtime.GOOS, runtime.GOARCH, wanted)
	for _, pattern := range patterns {
		files, err := filepath.Glob(filepath.Join(sources, pattern))
		if err != nil {
			return "", err
		}
		for _, file := range files {
			data, err := os.ReadFile(file)
			if err != nil {
				return "", err
			}
			fmt.Fprintf(h, "%s %d\n", filepath.Base(file), len(data))
			h.Write(data)
		}
	}
	return filepath.Join(cache, version+"-"+hex.EncodeToString(h.Sum(nil))[:12]), nil
}

// Lock takes an exclusive lock on a file. The kernel releases it when this process ends.
func Lock(ctx context.Context, file string, out io.Writer) (unlock func(), err error) {
	f, err := os.OpenFile(file, os.O_CREATE|os.O_RDWR, 0o644)
	if err != nil {
		return nil, err
	}
	announced := false
	for {
		err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
		if err == nil {
			return func() { f.Close() }, nil
		}
		if !errors.Is(err, syscall.EWOULDBLOCK) {
			f.Close()
			return nil, fmt.Errorf("lock %s: %w", file, err)
		}
		if !announced {
			announced = true
			fmt.Fprintln(out, "waiting for another process that is doing the same")
		}
		select {
		case <-ctx.Done():
			f.Close()
			return nil, ctx.Err()
		case <-time.After(200 * time.Millisecond):
		}
	}
}
