// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"
)

// During a flood of large requests, the webhook reviews only a few of them at the same time. Votes
// do not wait.
func TestFlood(t *testing.T) {
	t.Run("sec/78", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			var reviewed, answered, refused atomic.Int64
			slow := make(chan struct{})
			handler := newLimiter(maxSmallRequests, maxLargeRequests).limit(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
				if size, _ := io.Copy(io.Discard, r.Body); size > smallRequest {
					reviewed.Add(1)
					<-slow
				}
			}))
			send := func(size int) int {
				w := httptest.NewRecorder()
				handler.ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), http.MethodPost, Path, bytes.NewReader(make([]byte, size))))
				return w.Code
			}
			for i := range 49 {
				go func() {
					if send([]int{1 << 20, smallRequest + 1}[i%2]) == http.StatusOK {
						answered.Add(1)
					} else {
						refused.Add(1)
					}
				}()
			}
			synctest.Wait()
			for _, size := range []int{1, smallRequest} {
				if code := send(size); code != http.StatusOK {
					t.Errorf("sec/78: a request of %d bytes is answered with %d during the flood", size, code)
				}
			}
			time.Sleep(timeout)
			synctest.Wait()
			close(slow)
			synctest.Wait()
			if reviewed.Load() != maxLargeRequests || answered.Load() != maxLargeRequests || refused.Load() != 49-maxLargeRequests {
				t.Errorf("sec/78: of 49 large requests %d were reviewed at once, %d answered and %d turned away", reviewed.Load(), answered.Load(), refused.Load())
			}
			if code := send(1 << 20); code != http.StatusOK {
				t.Errorf("after the flood, a large request is answered with %d", code)
			}
		})
	})
}

// slowSender sends the first bytes of a request and then nothing.
type slowSender struct {
	*httptest.ResponseRecorder
	body *io.PipeReader
}

func (s slowSender) SetReadDeadline(at time.Time) error {
	time.AfterFunc(time.Until(at), func() { _ = s.body.CloseWithError(os.ErrDeadlineExceeded) })
	return nil
}

// Incomplete requests do not delay others. A small one is never admitted, and a large one is interrupted.
func TestSlowSenders(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		handler := newLimiter(maxSmallRequests, maxLargeRequests).limit(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if _, err := io.Copy(io.Discard, r.Body); err != nil {
				w.WriteHeader(http.StatusBadRequest)
			}
		}))
		const senders = 60
		for i := range senders {
			body, sent := io.Pipe()
			go func() { _, _ = sent.Write(make([]byte, []int{1, smallRequest + 1}[i%2])) }()
			go handler.ServeHTTP(slowSender{httptest.NewRecorder(), body}, httptest.NewRequestWithContext(t.Context(), http.MethodPost, Path, body))
		}
		synctest.Wait()
		for size, most := range map[int]time.Duration{1: 0, 1 << 20: senders / 2 / maxLargeRequests * minHoldTime} {
			began, w := time.Now(), httptest.NewRecorder()
			handler.ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), http.MethodPost, Path, bytes.NewReader(make([]byte, size))))
			if took := time.Since(began); w.Code != http.StatusOK || took > most {
				t.Errorf("sec/102: a request of %d bytes is answered with %d after %v", size, w.Code, took)
			}
		}
		time.Sleep(timeout)
	})
}

func TestIncompleteRequest(t *testing.T) {
	w, r := httptest.NewRecorder(), httptest.NewRequestWithContext(t.Context(), http.MethodPost, Path, iotest.ErrReader(io.ErrUnexpectedEOF))
	if newLimiter(1, 1).limit(http.NotFoundHandler()).ServeHTTP(w, r); w.Code != http.StatusBadRequest {
		t.Errorf("the webhook answers with %d", w.Code)
	}
}

// A large request that waits cannot interrupt a small one.
func TestSmallRequestsAreNotInterrupted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLimiter(1, 1)
		l.limit(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
			select {
			case <-l.yield:
				t.Error("a small request is interrupted")
			case <-time.After(timeout): // virtual time
			}
		})).ServeHTTP(httptest.NewRecorder(), httptest.NewRequestWithContext(t.Context(), http.MethodPost, Path, http.NoBody))
	})
}

func TestHandlerGetsTheWholeRequest(t *testing.T) {
	sent, w := strings.Repeat("a", smallRequest)+"and the rest", httptest.NewRecorder()
	echo := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { _, _ = io.Copy(w, r.Body) })
	newLimiter(1, 1).limit(echo).ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), http.MethodPost, Path, strings.NewReader(sent)))
	if w.Body.String() != sent {
		t.Errorf("the handler gets %d of %d bytes", w.Body.Len(), len(sent))
	}
}
