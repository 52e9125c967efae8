// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Command chart generates the Helm chart from config/, and packages it together with the manifests for kubectl.
// It is a separate module, because only this command needs Helm.
//
//	go -C hack/gen/chart run .                 # generate the chart
//	go -C hack/gen/chart run . -package dist   # write countersign-VERSION.tgz
//	go -C hack/gen/chart run . -package dist -version 1.2.3 -image registry.example.com/operator@sha256:...
//	go -C hack/gen/chart run . -manifests dist -image registry.example.com/operator:v1.2.3   # write crds.yaml and install.yaml
package main

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"helm.sh/helm/v4/pkg/chart/v2/loader"
	chartutil "helm.sh/helm/v4/pkg/chart/v2/util"
)

// root is the root directory of the repository.
const root = "../../.."

// directory is the path of the chart in the repository.
const directory = "charts/countersign"

func main() {
	dist := flag.String("package", "", "write the chart's package to this directory and generate nothing")
	manifests := flag.String("manifests", "", "write the manifests for kubectl to this directory and generate nothing")
	version := flag.String("version", "", "version of the package, without a v; empty means that of Chart.yaml")
	image := flag.String("image", "", "image to install, for a package with its digest; empty means that of config/manager")
	into := flag.String("into", root, "root directory for the generated files")
	flag.Parse()
	var err error
	switch {
	case *manifests != "":
		err = writeManifests(*manifests, *image)
	case *dist != "":
		err = pack(filepath.Join(root, directory), *dist, *version, *image)
	default:
		err = writeAll(*into)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "chart:", err)
		os.Exit(1)
	}
}

func writeAll(into string) error {
	files, err := generate(root)
	if err != nil {
		return err
	}
	// Delete old files first, because Helm would still install those without a source.
	previous, err := filepath.Glob(filepath.Join(into, directory, "templates", "config-*.yaml"))
	if err != nil {
		return err
	}
	for _, file := range previous {
		if err := os.Remove(file); err != nil {
			return err
		}
	}
	for name, text := range files {
		file := filepath.Join(into, name)
		if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
			return err
		}
		if err := os.WriteFile(file, text, 0o644); err != nil {
			return err
		}
	}
	return nil
}

func pack(directory, dist, version, image string) error {
	chart, err := loader.Load(directory)
	if err != nil {
		return err
	}
	if version != "" {
		chart.Metadata.Version, chart.Metadata.AppVersion = version, "v"+version
	}
	for _, file := range chart.Raw {
		if file.Name == chartutil.ValuesfileName && image != "" {
			repository, digest, _ := strings.Cut(image, "@")
			file.Data = regexp.MustCompile(`(?m)^  repository: .*$`).ReplaceAll(file.Data, []byte(`  repository: "`+repository+`"`))
			file.Data = regexp.MustCompile(`(?m)^  digest: .*$`).ReplaceAll(file.Data, []byte(`  digest: "`+digest+`"`))
		}
	}
	// Without this, the package would contain the current time. Helm replaces a zero time with the
	// current one.
	chart.StampModTimes(time.Unix(0, 0))
	file, err := chartutil.Save(chart, dist)
	if err != nil {
		return err
	}
	fmt.Println("Wrote", file)
	return nil
}
