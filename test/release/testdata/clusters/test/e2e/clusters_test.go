// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package e2e

import (
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/test/envtest"
	"github.com/wherry-dev/wherry/test/operatortest"

	"example.com/preview/internal/controller"
)

func TestClusters(t *testing.T) {
	controller.CallOwnClusters() // as a reconciler would in TestFaults

	second := &envtest.Environment{}
	config, err := second.Start()
	must(t, err)
	t.Cleanup(func() { must(t, second.Stop()) })
	c, err := client.New(config, client.Options{})
	must(t, err)

	operatortest.Start(t, operatortest.Options{Dir: "../..", Env: []string{"SECOND_CLUSTER=" + string(second.KubeConfig)}})

	must(t, c.Get(t.Context(), client.ObjectKey{Namespace: "default", Name: "visited"}, &corev1.ConfigMap{}))
}
