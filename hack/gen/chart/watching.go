// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
)

// watching adds the alerts and the dashboard of config/observability. They contain {{ for
// Prometheus and Grafana, so the chart includes them as files, which Helm does not evaluate.
func watching(root string, files map[string][]byte) error {
	rule, err := os.ReadFile(filepath.Join(root, "config/observability/prometheusrule.yaml"))
	if err != nil {
		return err
	}
	_, spec, found := strings.Cut(string(rule), "\nspec:\n")
	if !found {
		return errors.New("config/observability/prometheusrule.yaml has no spec")
	}
	dashboard, err := os.ReadFile(filepath.Join(root, "config/observability/dashboard.json"))
	if err != nil {
		return err
	}
	files[directory+"/files/alerts.yaml"] = []byte("# Generated from config/observability. To change it, edit those files and run: make generate\n" + spec)
	files[directory+"/files/dashboard.json"] = dashboard
	return nil
}
