// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package servertest_test

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/internal/expect"
)

// A custom type may have unexported fields. Put and Load must skip them, as encoding/json does.
func TestLoadIntoATypeWithUnexportedFields(t *testing.T) {
	type Widget struct { // the server takes the kind from the type's name
		metav1.ObjectMeta `json:"metadata"`
		unexported        int32
		Host              string `json:"host"`
	}
	metadata := metav1.ObjectMeta{Namespace: "a", Name: "one"}
	server := servertest.New()
	server.Put(&Widget{ObjectMeta: metadata, unexported: 1, Host: "web"})

	got := &Widget{ObjectMeta: metadata}
	found := server.Load(got)

	expect.Equal(t, "found", found, true)
	expect.Equal(t, "Host", got.Host, "web")
}
