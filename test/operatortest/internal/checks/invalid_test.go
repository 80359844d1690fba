// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package checks

import (
	"fmt"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
)

// The client's error for writing a nameless child fails CheckSpecs. Its nearly equal error for
// reading an unset reference does not, because a variant may fail.
func TestOnlyANamelessWriteIsAnInvalidChild(t *testing.T) {
	// None of the requests is sent, so the client needs no server.
	mapper := apimeta.NewDefaultRESTMapper(nil)
	mapper.Add(corev1.SchemeGroupVersion.WithKind("Secret"), apimeta.RESTScopeNamespace)
	c, err := client.New(&rest.Config{Host: "https://127.0.0.1:1"}, client.Options{Mapper: mapper})
	expect.ErrorIs(t, "new client", err, nil)
	withoutName := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: "default"}}
	withoutNamespace := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: "a"}}

	tests := map[string]struct {
		err  error
		want bool
	}{
		"patch without a name":       {err: c.Patch(t.Context(), withoutName, client.Merge), want: true},
		"create without a namespace": {err: c.Create(t.Context(), withoutNamespace), want: true},
		"get without a name":         {err: c.Get(t.Context(), client.ObjectKeyFromObject(withoutName), withoutName)},
	}
	for name, tc := range tests {
		text := fmt.Sprint(tc.err)

		expect.Contains(t, name, text, "empty")
		expect.Equal(t, name+": "+text, namelessWrite.MatchString(text), tc.want)
	}
}
