// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package servertest_test

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/internal/expect"
)

func TestLoadIntoATypeWithUnexportedFields(t *testing.T) {
	type Widget struct {
		metav1.ObjectMeta `json:"metadata"`
		sizeCache         int32
		Host              string `json:"host"`
	}
	name := metav1.ObjectMeta{Namespace: "a", Name: "one"}
	s := servertest.New()
	s.Put(&Widget{ObjectMeta: name, sizeCache: 1, Host: "web"})

	got := &Widget{ObjectMeta: name}
	expect.Equal(t, "found", s.Load(got), true)
	expect.Equal(t, "host", got.Host, "web")
}
