// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

//go:build unix

package archive

import (
	"fmt"
	"io"
	"os"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/countersign/countersign/internal/approval/record"
)

func usage(b *testing.B) (cpu time.Duration, megabytes float64) {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		b.Fatal(err)
	}
	if megabytes = float64(u.Maxrss) / 1024; runtime.GOOS == "darwin" { // it counts bytes
		megabytes /= 1024
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano()), megabytes
}

// BenchmarkList verifies and lists the promotions of 3,000 Releases, each with two receipts. One iteration is one record:
//
//	go test ./internal/client/archive -run '^$' -bench List -benchtime 100000x
func BenchmarkList(b *testing.B) {
	const releases, perFile = 3000, 250
	dir, active, size := b.TempDir(), map[int]string{}, 0
	var l linker
	for first := 0; first < b.N; first += perFile {
		var lines strings.Builder
		for i := first; i < min(b.N, first+perFile); i++ {
			r := operator.announcement()
			if n := i % releases; i > 0 {
				rel := record.Release{Namespace: "shop", Name: fmt.Sprint("api-", n), UID: fmt.Sprintf("%036d", n)}
				r = operator.promotion(rel, int64(i/releases+1), active[n], start.Add(time.Duration(i)*time.Minute))
				active[n] = r.Switch.To
			}
			lines.WriteString(l.line(r))
		}
		if err := saveSegment(dir, record.SegmentName(int64(first+1), l.last), strings.NewReader(lines.String())); err != nil {
			b.Fatal(err)
		}
		size += lines.Len()
	}
	before, _ := usage(b)
	b.ResetTimer()
	list := must(NewList(b.Context(), os.DirFS(dir), Trust{Head: l.head}, Query{Kind: "changes"}))
	defer list.Close()
	if err := list.Print(io.Discard, io.Discard, "csv"); err != nil || list.Verified != int64(b.N) {
		b.Fatal(err, list.Lines())
	}
	b.StopTimer()
	after, peak := usage(b)
	b.ReportMetric(float64(size/b.N), "bytes/record")
	b.ReportMetric(b.Elapsed().Seconds(), "seconds")
	b.ReportMetric((after - before).Seconds(), "cpu-seconds")
	b.ReportMetric(peak, "peak-MiB")
}
