// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
)

// barrierTransport answers each request with its own body, once all expected ones have arrived.
type barrierTransport struct{ expected sync.WaitGroup }

func (b *barrierTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	b.expected.Done()
	b.expected.Wait()
	return &http.Response{StatusCode: http.StatusCreated, Body: req.Body}, nil
}

// A step may write from several goroutines. Each write is recorded, and none waits for another.
func TestConcurrentWritesOfAStep(t *testing.T) {
	const writers = 2000
	recorded := &steps{written: map[int]map[string]bool{}, created: map[int][]creation{}, times: map[string]int{}}
	barrier := &barrierTransport{}
	barrier.expected.Add(writers)
	transport := &stepTransport{next: barrier, steps: recorded}

	var running sync.WaitGroup
	for i := range writers {
		running.Go(func() {
			pod := fmt.Sprintf(`{"kind":"Pod","metadata":{"name":"web-%d"}}`, i)
			create := httptest.NewRequest(http.MethodPost, "/api/v1/namespaces/default/pods", strings.NewReader(pod))
			_, err := transport.RoundTrip(create)
			expect.ErrorIs(t, "create", err, nil)
		})
	}
	running.Wait()

	expect.Equal(t, "recorded creations", len(recorded.created[0]), writers)
	expect.Equal(t, "counted objects", len(recorded.times), writers)
}
