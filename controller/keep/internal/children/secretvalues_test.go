// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package children_test

import (
	"fmt"
	"maps"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep/internal/keeptest"
	"github.com/wherry-dev/wherry/internal/expect"
)

// The error of Apply ends up in the owner's status, which more people can read than the Secret. So
// the Secret's values are removed from the server's message.
//
// In a message from a webhook or policy, redaction finds only complete values of at least four
// bytes, and misses one in which the webhook has replaced several invalid UTF-8 bytes with a single
// U+FFFD.
func TestErrorAboutASecretHasNoValue(t *testing.T) {
	const (
		webhookPrefix = `admission webhook "login.example.com" denied the request: `
		typePrefix    = "failed to create typed patch object (login): "
	)
	values := map[string]string{
		"user":     "login",    // also occurs in the names of the Secret and the webhook, which must stay
		"password": `login"42`, // contains the user, and changes when it is quoted
		"version":  "1",        // too short to redact
		"empty":    "",
	}
	tests := map[string]struct{ serverMessage, want string }{
		"a type error that prints the data": {
			serverMessage: typePrefix + ".data: expected map, got &{[a\nb]}",
			want:          typePrefix + ".data: expected map",
		},
		"a value that contains another": {
			serverMessage: webhookPrefix + `login"42 is weak`,
			want:          webhookPrefix + "[redacted] is weak",
		},
		"a quoted value": {
			serverMessage: webhookPrefix + `"login\"42" is weak`,
			want:          webhookPrefix + `"[redacted]" is weak`,
		},
		"the password in base64": {
			serverMessage: "policy 'p' denied request: bG9naW4iNDI=",
			want:          "policy 'p' denied request: [redacted]",
		},
		"no value": {
			serverMessage: webhookPrefix + "expected 1 label, got 0",
			want:          webhookPrefix + "expected 1 label, got 0",
		},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			f := keeptest.NewFixture(t)
			f.Set.Kinds = []client.ObjectList{&corev1.SecretList{}}
			serverErr := apierrors.NewBadRequest(tc.serverMessage)
			f.FailRequest("apply Secret login", serverErr)

			err := f.ApplyChildren(&corev1.Secret{ObjectMeta: keeptest.Named("login"), StringData: maps.Clone(values)})

			keeptest.WantReason(t, err, "Refused")
			expect.ErrorIs(t, "Apply", err, serverErr)
			expect.Equal(t, "message", fmt.Sprint(err), "Secret default/login: "+tc.want)
		})
	}
}
