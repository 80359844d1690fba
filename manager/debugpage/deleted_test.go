// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package debugpage_test

import (
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/manager/debugpage"
)

// oneObject is a controller whose cache has only x/web.
type oneObject struct{ reporter }

func (*oneObject) AbsenceCheck() func(types.NamespacedName) bool {
	return func(name types.NamespacedName) bool { return name.String() != "x/web" }
}

func TestOnlyKeysOfMissingObjectsAreShownAsDeleted(t *testing.T) {
	for key, want := range map[string]bool{"x/web": false, "x/gone": true, "gone": true, "east/x/web": false} {
		object := debugpage.Object{Name: key, Runs: []debugpage.Run{run(time.Now(), 0, "done", nil)}}
		page := debugpage.New(func() debugpage.Process { return debugpage.Process{} })
		page.Show(&oneObject{reporter{debugpage.Controller{Name: "a", Workers: 1, Objects: []debugpage.Object{object}}}}, true)

		for _, path := range []string{"a", "a/" + key} {
			text := words(page, path)
			contains(t, text, key)
			if got := strings.Contains(text, "deleted"); got != want {
				t.Errorf("%s on the page %s: shown as deleted: got %t, want %t: %s", key, path, got, want, text)
			}
		}
	}
}
