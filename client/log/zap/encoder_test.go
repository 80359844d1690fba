// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package zap

import (
	"bytes"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/internal/expect"
)

// Secrets lose their data however they are passed. Other values keep what a reader needs.
func TestShortFormOfValues(t *testing.T) {
	type Secret struct{ Name, Note string }
	type recursive []recursive
	const key = `{"namespace":"ns","name":"db"}`
	secret := corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: "db"},
		StringData: map[string]string{"password": "hunter2"},
	}
	tests := map[string]struct {
		value any
		want  string
	}{
		"Secret":              {value: secret, want: key},
		"pointer to a Secret": {value: &secret, want: key},
		"SecretList":          {value: corev1.SecretList{Items: []corev1.Secret{secret}}, want: `{"withheld":"v1.SecretList","secrets":"ns/db"}`},
		"slice of Secrets":    {value: []corev1.Secret{secret}, want: `{"withheld":"[]v1.Secret","secrets":"ns/db"}`},
		"slice of pointers":   {value: []*corev1.Secret{&secret, nil}, want: `{"withheld":"[]*v1.Secret","secrets":"ns/db"}`},
		"reference":           {value: &corev1.ObjectReference{Namespace: "ns", Name: "db"}, want: key},
		"nil reference":       {value: (*corev1.ObjectReference)(nil), want: `{"nil":"*v1.ObjectReference"}`},
		"Status":              {value: &metav1.Status{Message: "too old"}, want: `{"message":"too old"}`},
		"ConfigMap by value":  {value: corev1.ConfigMap{Data: map[string]string{"k": "v"}}, want: `{"metadata":{},"data":{"k":"v"}}`},
		"reference by value":  {value: corev1.ObjectReference{Name: "db", UID: "1"}, want: `{"name":"db","uid":"1"}`},
		"another type Secret": {value: Secret{Name: "a", Note: "b"}, want: `{"Name":"a","Note":"b"}`},
		"recursive type":      {value: recursive{}, want: `[]`},
		"nil":                 {want: `null`},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			var out bytes.Buffer

			New(WriteTo(&out)).WithValues("ahead", tc.value).Info("done", "value", tc.value)

			expect.Contains(t, "line", out.String(), `"ahead":`+tc.want+`,"value":`+tc.want+"}\n")
		})
	}
}

func TestIncompleteObjectIsLoggedWithoutAPanic(t *testing.T) {
	var out bytes.Buffer
	var stub struct{ *corev1.Pod }

	New(WriteTo(&out)).Info("done", "object", stub)

	expect.Contains(t, "line", out.String(), `"objectError":"read the name of struct { *v1.Pod }`)
}
