// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package sources

import (
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/types"
)

func TestNameShowsNoFields(t *testing.T) {
	type poller struct{ token string }
	if got := Name(&poller{token: "secret"}); got != "*sources.poller" {
		t.Errorf("got %q, want only the type", got)
	}
}

func TestBehindErrorNamesTheObject(t *testing.T) {
	since := time.Date(2020, 1, 2, 3, 4, 5, 0, time.UTC)
	for want, object := range map[string]types.NamespacedName{
		"have not seen all objects":           {},
		"for node since 2020-01-02T03:04:05Z": {Name: "node"},
		"for a/p since 2020-01-02T03:04:05Z":  {Namespace: "a", Name: "p"},
	} {
		if got := (&BehindError{Object: object, Since: since}).Error(); !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
