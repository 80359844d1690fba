// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package local_test

import (
	"fmt"
	"testing"
	"testing/synctest"

	"k8s.io/apimachinery/pkg/api/equality"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/fake"
	"github.com/wherry-dev/wherry/internal/expect"
)

// Projects give their configurations the same names, so one that shares no webhook with ours must
// be neither overwritten nor deleted. TestWebhooksOfOtherProcesses covers one that does.
func TestConfigurationOfAnotherProjectIsLeftAlone(t *testing.T) {
	theirMutating, theirValidating := mutating(service(nil)), validating(service(nil))
	theirMutating.Webhooks[0].Name = "theirs.example.com"
	theirValidating.Webhooks[0].Name = "theirs.example.com"
	notYetFilled := validating(service(nil))
	notYetFilled.Webhooks = nil

	tests := map[string]struct{ theirs, ours client.Object }{
		"mutating":         {theirs: theirMutating, ours: mutating(service(nil))},
		"validating":       {theirs: theirValidating, ours: validating(service(nil))},
		"without webhooks": {theirs: notYetFilled, ours: validating(service(nil))},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := fake.NewClientBuilder().Build()
				expect.ErrorIs(t, "Create", c.Create(t.Context(), tc.theirs), nil)

				stop := run(t, hooks(c, tc.ours))
				err := stop()

				expect.Contains(t, "error", fmt.Sprint(err), "things: it already exists with other webhooks")
				stored := tc.theirs.DeepCopyObject().(client.Object)
				expect.ErrorIs(t, "Get", c.Get(t.Context(), client.ObjectKeyFromObject(stored), stored), nil)
				stored.SetResourceVersion(tc.theirs.GetResourceVersion()) // the fake counts an empty patch
				if !equality.Semantic.DeepEqual(stored, tc.theirs) {
					t.Errorf("got the configuration %v, want %v", stored, tc.theirs)
				}
			})
		})
	}
}
