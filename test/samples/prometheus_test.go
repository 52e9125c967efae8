// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package samples

import (
	"bytes"
	"cmp"
	"fmt"
	"math"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/klauspost/compress/snappy"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/countersign/countersign/hack/cluster/process"
	"github.com/countersign/countersign/test/framework"
)

const (
	activePod          = "shop-green-56f7c9ff6-96cvl"
	previousPod        = "shop-blue-7d4b96c5d-x2k8p"
	observationSeconds = 600
)

// switchTime is when each observation period begins, as a Unix time. All other times are seconds since then.
var switchTime = time.Now().Add(-time.Hour).Unix()

// flow is a steady stream of equal responses.
type flow struct {
	// pod defaults to activePod.
	pod  string
	code int
	// latency is in seconds.
	perSecond, latency float64
	// seconds defaults to the observation period.
	start, seconds int
}

func (f flow) responsesUntil(second int) int {
	elapsed := min(second-f.start, cmp.Or(f.seconds, observationSeconds))
	return int(f.perSecond * float64(max(elapsed, 0)))
}

// series is a metric of one Pod, with at most one more label.
type series struct{ metric, label, value string }

// scrape returns the value of each series of a Pod. As in Prometheus' client libraries, a series begins with its first response.
func scrape(pod string, flows []flow, second int) map[series]int {
	values := map[series]int{{metric: "up"}: 1}
	for _, f := range flows {
		responses := f.responsesUntil(second)
		if responses == 0 || cmp.Or(f.pod, activePod) != pod {
			continue
		}
		values[series{"http_requests_total", "code", fmt.Sprint(f.code)}] += responses
		for _, limit := range []float64{0.5, 1, 2.5, math.Inf(1)} {
			inBucket := 0
			if f.latency <= limit {
				inBucket = responses
			}
			values[series{"http_request_duration_seconds_bucket", "le", fmt.Sprint(limit)}] += inBucket
		}
	}
	return values
}

// encodeScrapes returns a WriteRequest with the scrapes of both Pods, which begin before the switch. The package of that type would
// bring all of Prometheus into this module: https://prometheus.io/docs/specs/prw/remote_write_spec/#protocol
func encodeScrapes(namespace string, interval int, flows []flow) (request []byte) {
	for second := -127; second <= observationSeconds; second += interval {
		for _, pod := range []string{activePod, previousPod} {
			for s, value := range scrape(pod, flows, second) {
				timeSeries := appendLabel(nil, "__name__", s.metric)
				if s.label != "" {
					timeSeries = appendLabel(timeSeries, s.label, s.value)
				}
				timeSeries = appendLabel(timeSeries, "namespace", namespace)
				timeSeries = appendLabel(timeSeries, "pod", pod)
				timeSeries = appendSample(timeSeries, value, second)
				request = appendField(request, 1, timeSeries)
			}
		}
	}
	return request
}

func appendLabel(timeSeries []byte, name, value string) []byte {
	label := appendField(nil, 1, []byte(name))
	label = appendField(label, 2, []byte(value))
	return appendField(timeSeries, 1, label)
}

func appendSample(timeSeries []byte, value, second int) []byte {
	sample := protowire.AppendTag(nil, 1, protowire.Fixed64Type)
	sample = protowire.AppendFixed64(sample, math.Float64bits(float64(value)))
	sample = protowire.AppendTag(sample, 2, protowire.VarintType)
	sample = protowire.AppendVarint(sample, uint64(switchTime+int64(second))*1000)
	return appendField(timeSeries, 2, sample)
}

func appendField(message []byte, number protowire.Number, content []byte) []byte {
	return protowire.AppendBytes(protowire.AppendTag(message, number, protowire.BytesType), content)
}

// prometheus is a server that evaluates each query at a chosen second of the observation period.
type prometheus struct {
	url, writeURL string
	second        atomic.Int64
}

func startPrometheus(t *testing.T) *prometheus {
	t.Helper()
	address := &url.URL{Scheme: "http", Host: fmt.Sprint("127.0.0.1:", framework.FreePort(t))}
	server, err := process.Start(process.Spec{
		Name: "prometheus",
		Path: "prometheus",
		Args: []string{
			"--config.file=" + os.DevNull, "--storage.tsdb.path=" + t.TempDir(),
			"--web.listen-address=" + address.Host, "--web.enable-remote-write-receiver",
		},
		Log: filepath.Join(framework.ArtifactDir(t), "prometheus.log"),
	})
	framework.Must(t, err)
	t.Cleanup(func() { server.Stop(0) })

	p := &prometheus{writeURL: address.String() + "/api/v1/write"}
	framework.Eventually(t, "Prometheus accepts samples", func() error { return p.write(nil) })
	proxy := httptest.NewServer(&httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		r.SetURL(address)
		r.Out.URL.RawQuery += fmt.Sprint("&time=", switchTime+p.second.Load())
	}})
	t.Cleanup(proxy.Close)
	p.url = proxy.URL
	return p
}

// write uses the remote write API, because conda-forge's package has no promtool that could import a history.
func (p *prometheus) write(request []byte) error {
	response, err := http.Post(p.writeURL, "application/x-protobuf", bytes.NewReader(snappy.Encode(nil, request)))
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusNoContent {
		return fmt.Errorf("%s returned %s", p.writeURL, response.Status)
	}
	return nil
}
