// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controllertest_test

import (
	"slices"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/controller/controllertest"
)

func TestEventMayBeTheFirstCall(t *testing.T) {
	var informer controllertest.FakeInformer
	informer.Add(&metav1.ObjectMeta{Namespace: "team", Name: "web"})
	if got := informer.GetStore().ListKeys(); !slices.Equal(got, []string{"team/web"}) {
		t.Errorf("got %q, want team/web", got)
	}
}

func TestGettersMayBeTheFirstCall(t *testing.T) {
	var informer, other controllertest.FakeInformer
	done := informer.Informer().HasSyncedChecker().Done()
	informer.Synced()
	if done != informer.Done() || other.GetIndexer() == nil {
		t.Error("the zero value lacks its channel or its indexer")
	}
}
