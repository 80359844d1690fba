// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// The zero value of FakeInformer is ready to use, whichever method is called first.

package controllertest_test

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/controller/controllertest"
	"github.com/wherry-dev/wherry/internal/expect"
)

func TestEventMayBeTheFirstCall(t *testing.T) {
	var informer controllertest.FakeInformer

	informer.Add(&metav1.ObjectMeta{Namespace: "team", Name: "web"})

	expect.Equal(t, "keys in the store", informer.GetStore().ListKeys(), []string{"team/web"})
}

func TestGettersMayBeTheFirstCall(t *testing.T) {
	t.Run("HasSyncedChecker", func(t *testing.T) {
		var informer controllertest.FakeInformer

		doneBeforeSync := informer.Informer().HasSyncedChecker().Done()
		informer.Synced()

		if informer.Done() != doneBeforeSync {
			t.Error("Done returns another channel after Synced, so an early caller would wait forever")
		}
	})

	t.Run("GetIndexer", func(t *testing.T) {
		var informer controllertest.FakeInformer

		if informer.GetIndexer() == nil {
			t.Error("GetIndexer returned nil, want an indexer")
		}
	})
}
