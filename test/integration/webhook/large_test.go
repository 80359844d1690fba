// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package webhook_test

import (
	"fmt"
	"go/version"
	"reflect"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/discovery"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/webhook/admission"
)

// A webhook must deny an object whose review is too large or too deep to decode. If it failed
// instead, the failurePolicy Ignore would let the object pass unchecked.
func TestUnreadableReviewsDoNotBypass(t *testing.T) {
	deny := admission.HandlerFunc(denyAll)
	c := serveLabelled(t, labelledHooks{
		mutating:       map[string]admission.Handler{"deny-m": deny},
		validating:     map[string]admission.Handler{"deny-v": deny},
		ignoreFailures: true,
	})
	expectDenied := func(what string, err error, wantReason string) {
		t.Helper()
		isDenial := err != nil && strings.Contains(err.Error(), "denied the request")
		if !isDenial || !strings.Contains(err.Error(), wantReason) {
			t.Errorf("%s: got %.300v, want a denial with %q", what, err, wantReason)
		}
	}

	// In JSON each "<" takes six bytes, and the review of an update has the object twice.
	page := &corev1.ConfigMap{
		ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "page"},
		Data:       map[string]string{"a": strings.Repeat("<", 1<<20)},
	}
	createForTest(t, c, page)

	for _, hook := range []string{"deny-m", "deny-v"} {
		large := page.DeepCopy()
		large.Labels = map[string]string{hookLabel: hook}
		err := c.Update(t.Context(), large, client.DryRunAll)
		expectDenied(hook+", large", err, "larger than 7340032 bytes") // 7 MiB

		// Go can decode this one, but it exceeds the webhook's own limit.
		err = c.Create(t.Context(), deepWidget(hook, maxJSONDepth), client.DryRunAll)
		expectDenied(hook+", just decodable", err, "more than 256 levels")

		if sendsTooDeepReviews(t) {
			err = c.Create(t.Context(), deepWidget(hook, maxJSONDepth+1), client.DryRunAll)
			expectDenied(hook+", deep", err, "max depth")
		}
	}
}

// The policy Fail protects also where the API server cannot send the review.
func TestTooDeepReviewIsRejectedUnderPolicyFail(t *testing.T) {
	c := serveLabelled(t, labelledHooks{
		validating: map[string]admission.Handler{"deep": admission.HandlerFunc(denyAll)},
	})
	want := "failed calling webhook"
	if sendsTooDeepReviews(t) {
		want = "denied the request"
	}

	err := c.Create(t.Context(), deepWidget("deep", maxJSONDepth+1), client.DryRunAll)

	if err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), "max depth") {
		t.Errorf("got %.300v, want an error with %q and %q", err, want, "max depth")
	}
}

// maxJSONDepth is the number of levels that Go's JSON decoder accepts.
const maxJSONDepth = 10_000

// deepWidget returns a widget for a webhook, whose review has this number of levels.
func deepWidget(hook string, levels int) *unstructured.Unstructured {
	var value any = "x"
	for range levels - 4 { // the review, its request, the object and its spec
		value = []any{value}
	}
	deep := widget("v1", "deep", fields{"value": value})
	deep.SetLabels(map[string]string{hookLabel: hook})
	return deep
}

// sendsTooDeepReviews reports whether the API server can encode a review of more than maxJSONDepth
// levels. From Go 1.27, the encoder has the decoder's limit, so no webhook is called.
func sendsTooDeepReviews(t *testing.T) bool {
	t.Helper()
	server, err := discovery.NewDiscoveryClientForConfigOrDie(config).ServerVersion()
	must(t, err)
	if version.Compare(server.GoVersion, "go1.27") < 0 {
		return true
	}
	t.Logf("the API server was built with %s, and cannot send a review that is too deep", server.GoVersion)
	return false
}

// TestLargeObjects checks that the limits let ordinary large objects and lists through.
func TestLargeObjects(t *testing.T) {
	defaulter := admission.WithDefaulter(newScheme(), validator{})
	c := serveLabelled(t, labelledHooks{mutating: map[string]admission.Handler{"large": defaulter}})

	// An object with many small values gets its default.
	points := slices.Repeat([]any{fields{"x": int64(1)}}, 60_000)
	w := widget("v1", "points", fields{"points": points})
	w.SetLabels(map[string]string{hookLabel: "large"})
	must(t, c.Create(t.Context(), w, client.DryRunAll))
	if !reflect.DeepEqual(w.Object["spec"], fields{"points": points, "colour": "grey"}) {
		t.Error("the spec is not the same points plus the default colour") // too large to print
	}

	// A list of 8 MiB is converted, although an admission review may only have 7.
	const count = 8
	colour := strings.Repeat("x", 1<<20)
	for i := range count {
		w := widget("v1", fmt.Sprint("large-", i), fields{"colour": colour})
		w.SetLabels(map[string]string{"size": "large"})
		createForTest(t, c, w)
	}
	list := &unstructured.UnstructuredList{}
	list.SetGroupVersionKind(widgetKind.WithVersion("v2").GroupVersion().WithKind("WidgetList"))
	eventually(t, "the list is converted", func() error {
		return c.List(t.Context(), list, client.MatchingLabels{"size": "large"})
	})
	if len(list.Items) != count {
		t.Fatalf("got %d Widgets, want %d", len(list.Items), count)
	}
	if !reflect.DeepEqual(list.Items[count-1].Object["spec"], fields{"colour": colour}) {
		t.Error("the conversion has changed the spec of the last Widget")
	}
}
