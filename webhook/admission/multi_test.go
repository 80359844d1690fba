// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package admission_test

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"testing"

	"gomodules.xyz/jsonpatch/v2"
	admissionv1 "k8s.io/api/admission/v1"

	"github.com/wherry-dev/wherry/webhook/admission"
)

func answering(r admission.Response) admission.Handler {
	return admission.HandlerFunc(func(context.Context, admission.Request) admission.Response { return r })
}

func TestMultiMutatingHandler(t *testing.T) {
	label := admission.Patched("", jsonpatch.NewOperation("add", "/labels", map[string]any{"a": "1"})).WithWarnings("w1")
	seen := ""
	more := admission.HandlerFunc(func(ctx context.Context, req admission.Request) admission.Response {
		seen = string(req.Object.Raw)
		if inContext, err := admission.RequestFromContext(ctx); err != nil || string(inContext.Object.Raw) != seen {
			t.Errorf("the context has %s, %v", inContext.Object.Raw, err)
		}
		return admission.Patched("", jsonpatch.NewOperation("add", "/labels/b", "2")).WithWarnings("w2")
	})
	ready := admission.Response{AdmissionResponse: admissionv1.AdmissionResponse{Allowed: true, Patch: []byte(`[{"op":"remove","path":"/x"}]`)}}
	merge := admissionv1.PatchType("merge")
	req := admission.Request{AdmissionRequest: admissionv1.AdmissionRequest{Object: raw(`{"x":1.0}`)}}

	got := admission.MultiMutatingHandler(answering(label), more, answering(ready)).Handle(t.Context(), req)
	if want := `[{"op":"add","path":"/labels","value":{"a":"1"}},{"op":"add","path":"/labels/b","value":"2"},{"op":"remove","path":"/x"}]`; string(got.Patch) != want || !got.Allowed || got.PatchType == nil {
		t.Errorf("got %s", got.Patch)
	}
	if want := `{"labels":{"a":"1"},"x":1.0}`; seen != want {
		t.Errorf("the second handler was shown %s, want what the first made, %s", seen, want)
	}
	if string(req.Object.Raw) != `{"x":1.0}` {
		t.Errorf("the request was changed to %s", req.Object.Raw)
	}
	if !slices.Equal(got.Warnings, []string{"w1", "w2"}) {
		t.Errorf("warnings %v", got.Warnings)
	}

	denied := admission.MultiMutatingHandler(answering(label), answering(admission.Denied("no").WithWarnings("w3")), answering(ready)).Handle(t.Context(), req)
	if denied.Allowed || denied.Result.Message != "no" || len(denied.Patches) > 0 || !slices.Equal(denied.Warnings, []string{"w1", "w3"}) {
		t.Errorf("got %+v", denied)
	}
	for want, bad := range map[string]admission.Response{
		"merge":             {AdmissionResponse: admissionv1.AdmissionResponse{Allowed: true, PatchType: &merge}},
		"unexpected end":    {AdmissionResponse: admissionv1.AdmissionResponse{Allowed: true, Patch: []byte("[")}},
		"unsupported value": admission.Patched("", jsonpatch.NewOperation("add", "/f", func() {})),
	} {
		failed := admission.MultiMutatingHandler(answering(bad), answering(label)).Handle(t.Context(), req)
		if failed.Allowed || failed.Result.Code != http.StatusInternalServerError || !strings.Contains(failed.Result.Message+" unsupported value", want) {
			t.Errorf("want %q, got %+v", want, failed.Result)
		}
	}
}

// TestPatchesThatDoNotFit checks that patches are collected even if they cannot be applied to the object of a test.
func TestPatchesThatDoNotFit(t *testing.T) {
	patch := answering(admission.Patched("", jsonpatch.NewOperation("add", "/a/b", 1)))
	for _, object := range []string{"", "{}"} {
		req := admission.Request{AdmissionRequest: admissionv1.AdmissionRequest{Object: raw(object)}}
		got := admission.MultiMutatingHandler(patch, patch).Handle(t.Context(), req)
		if want := `[{"op":"add","path":"/a/b","value":1},{"op":"add","path":"/a/b","value":1}]`; !got.Allowed || string(got.Patch) != want {
			t.Errorf("%q: got %v", object, got)
		}
	}
}

func TestMultiValidatingHandler(t *testing.T) {
	asked := false
	last := admission.HandlerFunc(func(context.Context, admission.Request) admission.Response {
		asked = true
		return admission.Allowed("").WithWarnings("w2")
	})
	yes := admission.MultiValidatingHandler(answering(admission.Allowed("").WithWarnings("w1")), last).Handle(t.Context(), admission.Request{})
	if !yes.Allowed || !asked || !slices.Equal(yes.Warnings, []string{"w1", "w2"}) || yes.Result.Code != 200 {
		t.Errorf("got %+v", yes)
	}
	asked = false
	no := admission.MultiValidatingHandler(answering(admission.Allowed("").WithWarnings("w1")), answering(admission.Denied("no")), last).Handle(t.Context(), admission.Request{})
	if no.Allowed || asked || no.Result.Message != "no" || !slices.Equal(no.Warnings, []string{"w1"}) {
		t.Errorf("got %+v, last asked: %v", no, asked)
	}
}

func TestNextHandlerGetsOnlyPatchesThatApply(t *testing.T) {
	both := admission.Patched("", jsonpatch.NewOperation("add", "/a", 1))
	both.Patch = []byte(`[{"op":"add","path":"/replaced","value":1}]`)
	for _, test := range []struct {
		first admission.Response
		want  string
	}{{both, `{"a":1}`}, {admission.Allowed(""), "{ }"}, {admission.Patched("", jsonpatch.NewOperation("add", "/a/b", 1)), "{ }"}} {
		echo := admission.HandlerFunc(func(_ context.Context, req admission.Request) admission.Response {
			return admission.Denied(string(req.Object.Raw))
		})
		req := admission.Request{AdmissionRequest: admissionv1.AdmissionRequest{Object: raw("{ }")}}
		got := admission.MultiMutatingHandler(answering(test.first), echo).Handle(t.Context(), req).Result.Message
		if got != test.want {
			t.Errorf("after %v: got %q, want %q", test.first.Patches, got, test.want)
		}
	}
}
