// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package sources

import (
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/internal/expect"
)

// A source's name goes into logs, and its fields may hold credentials.
func TestNameShowsNoFields(t *testing.T) {
	type poller struct{ token string }

	expect.Equal(t, "Name", Name(&poller{token: "secret"}), "*sources.poller")
}

// If a handler is stuck on an object of the initial list, the error says which and since when.
func TestBehindErrorNamesTheObject(t *testing.T) {
	since := time.Date(2020, 1, 2, 3, 4, 5, 0, time.UTC)
	tests := map[string]struct{ namespace, name, want string }{
		"no object":      {want: "have not seen all objects"},
		"cluster-scoped": {name: "node", want: "for node since 2020-01-02T03:04:05Z"},
		"namespaced":     {namespace: "ns", name: "pod", want: "for ns/pod since 2020-01-02T03:04:05Z"},
	}
	for name, test := range tests {
		object := types.NamespacedName{Namespace: test.namespace, Name: test.name}
		err := &BehindError{Object: object, Since: since}

		expect.Contains(t, name, err.Error(), test.want)
	}
}
