// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package manager

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client/servertest"
)

func TestDebugPageShowsAWrappedCache(t *testing.T) {
	type wrapper struct{ cache.Cache }
	o := newTestServer(0).options()
	o.NewCache = func(config *rest.Config, opts cache.Options) (cache.Cache, error) {
		inner, err := cache.New(config, opts)
		return wrapper{inner}, err
	}
	m, err := New(servertest.New().Config(), o)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := m.GetCache().GetInformer(t.Context(), &corev1.ConfigMap{}); err != nil {
		t.Fatal(err)
	}
	if shown := m.(*controllerManager).describe().Cache; len(shown) != 1 || shown[0].Kind != "ConfigMap" {
		t.Errorf("the page shows %+v, want the ConfigMaps", shown)
	}
}
