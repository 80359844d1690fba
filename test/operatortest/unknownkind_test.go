// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package operatortest

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

func TestAKindMustStayUnknown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		unknown := &meta.NoKindMatchError{GroupKind: schema.GroupKind{Group: "a.io", Kind: "Grant"}, SearchedVersions: []string{"v1"}}
		var kind unknownKind
		for i, err := range []error{nil, errors.New("other"), unknown, unknown, errors.New("other"), unknown, unknown, unknown} {
			if got, want := kind.staysUnknown(err), i == 7; got != want {
				t.Errorf("error %d: got %v, want %v", i, got, want)
			}
			time.Sleep(unknownKindTimeout / 2) // in the time of synctest
		}
	})
}
