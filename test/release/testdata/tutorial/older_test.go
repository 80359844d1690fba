// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package v1alpha1

import (
	"strings"
	"testing"

	"example.com/workers/api/v1alpha1"
)

func TestPoolThatIsOlderThanTheRule(t *testing.T) {
	old := &v1alpha1.WorkerPool{Spec: v1alpha1.WorkerPoolSpec{Queues: []string{"Mail!", "Post!"}}}
	old.Name = "shop"
	for _, c := range []struct {
		queues  string
		allowed bool
	}{
		{"Mail! Post!", true},
		{"orders Mail! Post!", true},
		{"mail Post!", true},
		{"Mail! Post! Orders!", false},
		{"Mail! Orders!", false},
	} {
		pool := old.DeepCopy()
		pool.Labels, pool.Spec.Queues = map[string]string{"team": "shop"}, strings.Fields(c.queues)
		if _, err := (&WorkerPoolValidator{}).ValidateUpdate(t.Context(), old, pool); (err == nil) != c.allowed {
			t.Errorf("the queues %s: got the error %v, want allowed=%v", c.queues, err, c.allowed)
		}
	}
}
