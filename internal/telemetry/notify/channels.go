// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package notify

import (
	"cmp"
	"fmt"
	"net/url"
	"os"
	"path"
	"slices"

	"sigs.k8s.io/yaml"
)

// channel is an entry of the file in --chat-file. Only the platform team writes that file, so no author can choose an address.
type channel struct {
	// Namespaces are names, or patterns such as shop-*. If there are none, the channel is for all namespaces.
	Namespaces []string `json:"namespaces"`
	// Slack is the address of an incoming webhook, and Teams that of a workflow. An entry has one of them.
	Slack string `json:"slack"`
	Teams string `json:"teams"`
}

func (c channel) address() string { return cmp.Or(c.Slack, c.Teams) }

func (c channel) covers(namespace string) bool {
	return len(c.Namespaces) == 0 || slices.ContainsFunc(c.Namespaces, func(pattern string) bool {
		matches, _ := path.Match(pattern, namespace)
		return matches
	})
}

// readChannels reads the file. An error never quotes it, because the address of a channel is its password.
func readChannels(file string) (channels []channel, err error) {
	const example = `- {namespaces: ["shop-*"], slack: "https://hooks.example.com/..."}`
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	if yaml.UnmarshalStrict(text, &channels) != nil {
		return nil, fmt.Errorf("%s is not a list of channels; write each like this: %s", file, example)
	}
	for i, c := range channels {
		if (c.Slack != "" && c.Teams != "") || !isHTTPAddress(c.address()) {
			return nil, fmt.Errorf("channel %d in %s needs one URL, in either slack or teams; write it like this: %s", i+1, file, example)
		}
	}
	return channels, nil
}

func isHTTPAddress(address string) bool {
	u, err := url.Parse(address)
	return err == nil && (u.Scheme == "https" || u.Scheme == "http") && u.Host != ""
}
