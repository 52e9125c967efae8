// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package checks

import (
	"encoding/json"
	"math"
	"net/http"
	"slices"
	"strconv"
	"strings"
)

// errNoResult is the error of a query without series.
const errNoResult unclear = "the query has no result; if that means zero, add to the query: or vector(0)"

// reply is an answer of the Prometheus HTTP API.
type reply struct {
	Status    string   `json:"status"`
	ErrorType string   `json:"errorType"`
	Warnings  []string `json:"warnings"`
	Data      struct {
		ResultType string          `json:"resultType"`
		Result     json.RawMessage `json:"result"`
	} `json:"data"`
}

// number returns the result of a query, which must be a single number. All its errors are
// unclear.
//
//guard:i8
func number(status int, body []byte) (float64, error) {
	var r reply
	err := json.Unmarshal(body, &r)
	switch {
	case status != http.StatusOK || err == nil && r.Status != "success":
		return 0, refused(status, r.ErrorType)
	case err != nil:
		return 0, unclearf("the answer is not in the format of Prometheus; check address")
	case len(r.Warnings) > 0:
		return 0, unclearf("Prometheus returned warnings, so data can be missing")
	}
	switch r.Data.ResultType {
	case "scalar":
		return sample(r.Data.Result)
	case "vector":
		return single(r.Data.Result)
	}
	return 0, unclearf("the result is neither a vector nor a scalar; use a query that returns one number")
}

// knownError reports whether an error type belongs to Prometheus. Messages do not repeat other
// text from the server.
func knownError(kind string) bool {
	return slices.Contains([]string{"bad_data", "canceled", "execution", "internal", "not_acceptable", "not_found", "timeout", "unavailable"}, kind)
}

func refused(status int, kind string) error {
	switch {
	case status == http.StatusUnauthorized || status == http.StatusForbidden:
		return unclearf("Prometheus refuses the query with status %d; ask the platform team for a CheckTemplate with a valid login", status)
	case kind == "bad_data":
		return unclearf("Prometheus cannot parse the query (bad_data); fix it")
	case knownError(kind):
		return unclearf("Prometheus cannot answer the query (%s)", kind)
	}
	return unclearf("the server answered %s to the query; check address", strings.TrimSpace(strconv.Itoa(status)+" "+http.StatusText(status)))
}

//guard:i8
func single(result json.RawMessage) (float64, error) {
	var series []struct {
		Value json.RawMessage `json:"value"`
	}
	switch err := json.Unmarshal(result, &series); {
	case err != nil:
		return 0, unclearf("the result is not in the format of Prometheus")
	case len(series) == 0:
		return 0, errNoResult
	case len(series) > 1:
		return 0, unclearf("the result has more than one series; aggregate them, for example with sum or max")
	}
	return sample(series[0].Value)
}

// sample parses a value of Prometheus: [time, "number"].
//
//guard:i8
func sample(raw json.RawMessage) (float64, error) {
	var pair []json.RawMessage
	var text string
	_ = json.Unmarshal(raw, &pair) // after an error, pair is empty
	if len(pair) != 2 || json.Unmarshal(pair[1], &text) != nil {
		return 0, unclearf("the result is not a number")
	}
	value, err := strconv.ParseFloat(text, 64)
	if err != nil || math.IsNaN(value) || math.IsInf(value, 0) {
		return 0, unclearf("the result is not a finite number; check the query for a division by zero")
	}
	return value, nil
}
