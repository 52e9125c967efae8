// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package approval

import (
	"fmt"
	"strconv"
	"strings"
)

// maxSuffixLength is the longest suffix that Kubernetes accepts, because it is the name part of an annotation
// key.
const maxSuffixLength = 63

// SuggestSuffix suggests a free suffix for a user's first vote, based on their name. The suffix never proves who
// voted. If the name gives no free suffix, the result is user-1, user-2, and so on.
func SuggestSuffix(user string, taken func(suffix string) bool) string {
	name, _, _ := strings.Cut(user, "@")
	for _, candidate := range []string{name, user} {
		suffix := strings.Trim(strings.Map(suffixCharacter, candidate), "-_.")
		suffix = strings.TrimRight(suffix[:min(len(suffix), maxSuffixLength)], "-_.")
		if suffix != "" && !taken(suffix) {
			return suffix
		}
	}
	for number := 1; ; number++ {
		if suffix := "user-" + strconv.Itoa(number); !taken(suffix) {
			return suffix
		}
	}
}

// BindRoleCommand returns the command that gives a user a ClusterRole in a namespace. The RoleBinding is named after both,
// because kubectl create fails if the name exists.
func BindRoleCommand(namespace, role, user string) string {
	shortUser := strings.ToLower(SuggestSuffix(user, func(string) bool { return false }))
	return fmt.Sprintf("kubectl create rolebinding %s-%s -n %s --clusterrole=%[2]s --user=%[4]s", shortUser, role, namespace, user)
}

func suffixCharacter(c rune) rune {
	isLetter := (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z')
	isDigit := c >= '0' && c <= '9'
	if isLetter || isDigit || c == '.' || c == '_' {
		return c
	}
	return '-'
}
