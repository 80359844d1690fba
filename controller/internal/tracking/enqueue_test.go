// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package tracking

import (
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/util/workqueue"

	"github.com/wherry-dev/wherry/internal/expect"
)

// addRecorder is a queue that notes how each key is added.
type addRecorder struct {
	workqueue.TypedRateLimitingInterface[string]
	calls []string
}

func (q *addRecorder) Add(key string) { q.calls = append(q.calls, "Add "+key) }

func (q *addRecorder) AddAfter(key string, _ time.Duration) {
	q.calls = append(q.calls, "AddAfter "+key)
}

// client-go's queue counts each call of AddAfter as a retry, even without a delay.
func TestOnlyADelayedKeyCountsAsARetry(t *testing.T) {
	queue := &addRecorder{}
	r := &run[string]{queue: queue}

	r.enqueue("now", 0, types.NamespacedName{})
	r.enqueue("later", time.Second, types.NamespacedName{})

	expect.Equal(t, "calls", queue.calls, []string{"Add now", "AddAfter later"})
}
