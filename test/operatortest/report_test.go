// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package operatortest

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/test/operatortest/internal/missing"
	"github.com/wherry-dev/wherry/test/operatortest/internal/rehearsal"
)

// recorder is a test that keeps its messages.
type recorder struct {
	testing.TB
	said   []string
	failed bool
}

func (r *recorder) Error(args ...any) { r.said, r.failed = append(r.said, fmt.Sprint(args...)), true }
func (r *recorder) Logf(format string, args ...any) {
	r.said = append(r.said, fmt.Sprintf(format, args...))
}
func (r *recorder) Failed() bool { return r.failed }

// The tests of older projects have no TestMain.
func TestEachLineIsPrintedOnceWithoutMain(t *testing.T) {
	t.Cleanup(func() { found.list = missing.List{} })
	a, b := missing.InTest("T", "a.io/a/v1"), missing.InTest("T", "a.io/b/v1")
	for i, c := range []struct {
		err    error
		failed bool
		want   []string
	}{
		{nil, false, nil},
		{nil, true, []string{"LOG"}},
		{&rehearsal.Incomplete{Missing: a}, false, []string{":\n" + a.String()}},
		{&rehearsal.Incomplete{Missing: a}, false, []string{"see the list in an earlier test"}},
		{&rehearsal.Incomplete{Missing: a.With(b), Other: errors.New("crash")}, false, []string{":\n" + b.String(), "crash", "LOG", "crash"}},
	} {
		test := &recorder{TB: t, failed: c.failed}
		r := &report{t: test}
		r.log.WriteString("LOG")
		r.finish(c.err)
		if len(test.said) != len(c.want) || test.failed != (c.failed || c.err != nil) {
			t.Fatalf("test %d says %q and has failed: %v; want %q", i, test.said, test.failed, c.want)
		}
		for j, want := range c.want {
			if !strings.HasSuffix(test.said[j], want) {
				t.Errorf("test %d says %q, want %q", i, test.said[j], want)
			}
		}
	}
}
