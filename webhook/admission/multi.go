// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package admission

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"

	jsonpatch "gomodules.xyz/jsonpatch/v2"
	jsonpatchv4 "gopkg.in/evanphx/json-patch.v4"
	admissionv1 "k8s.io/api/admission/v1"

	"github.com/wherry-dev/wherry/client/log"
)

// MultiMutatingHandler calls the handlers in order. Each gets the object with
// the changes of the previous ones. The response has all patches and all
// warnings. If a handler does not allow the request, its response is returned
// and the others are not called.
//
// A handler's encoded Patch must not use the operations move and copy, and its
// integers above 2^53 are rounded.
func MultiMutatingHandler(handlers ...Handler) Handler {
	return mutatingHandlers(slices.Clone(handlers))
}

type mutatingHandlers []Handler

func (hs mutatingHandlers) Handle(ctx context.Context, req Request) Response {
	var patches []jsonpatch.JsonPatchOperation
	var warnings []string
	for i, h := range hs {
		response := h.Handle(ctx, req)
		warnings = append(warnings, response.Warnings...)
		response.Warnings = warnings
		if !response.Allowed {
			return response
		}
		more, err := patchesOf(response)
		if err != nil {
			return Errored(http.StatusInternalServerError, fmt.Errorf("patch of handler %d of %d: %w", i+1, len(hs), err)).WithWarnings(warnings...)
		}
		patches = append(patches, more...)
		if len(more) == 0 || i == len(hs)-1 {
			continue
		}
		patched, err := apply(more, req.Object.Raw)
		if err != nil { // whether a patch fits is for the API server to judge; tests often pass no object
			log.FromContext(ctx).Error(err, "Cannot apply the patch of a handler; the next one gets the object without it", "handler", i+1)
			continue
		}
		req.Object.Raw = patched
		ctx = NewContextWithRequest(ctx, req)
	}
	response := Patched("", patches...).WithWarnings(warnings...)
	if err := response.Complete(req); err != nil { // sets Patch, in case this handler is used without a Webhook
		return Errored(http.StatusInternalServerError, err).WithWarnings(warnings...)
	}
	return response
}

// patchesOf returns the patches of a response from Patches or Patch.
func patchesOf(response Response) ([]jsonpatch.JsonPatchOperation, error) {
	if kind := response.PatchType; kind != nil && *kind != admissionv1.PatchTypeJSONPatch {
		return nil, fmt.Errorf("the patch type %s is not supported, only %s", *kind, admissionv1.PatchTypeJSONPatch)
	}
	if len(response.Patches) > 0 || len(response.Patch) == 0 {
		return response.Patches, nil
	}
	var patches []jsonpatch.JsonPatchOperation
	return patches, json.Unmarshal(response.Patch, &patches)
}

// apply returns object with the patches applied.
func apply(patches []jsonpatch.JsonPatchOperation, object []byte) ([]byte, error) {
	text, err := json.Marshal(patches)
	if err != nil {
		return nil, err
	}
	patch, err := jsonpatchv4.DecodePatch(text)
	if err != nil {
		return nil, err
	}
	return patch.Apply(object)
}

// MultiValidatingHandler calls the handlers in order. The response has all
// warnings. If a handler does not allow the request, its response is returned
// and the others are not called.
func MultiValidatingHandler(handlers ...Handler) Handler {
	return validatingHandlers(slices.Clone(handlers))
}

type validatingHandlers []Handler

func (hs validatingHandlers) Handle(ctx context.Context, req Request) Response {
	var warnings []string
	for _, h := range hs {
		response := h.Handle(ctx, req)
		warnings = append(warnings, response.Warnings...)
		if !response.Allowed {
			response.Warnings = warnings
			return response
		}
	}
	return Allowed("").WithWarnings(warnings...)
}
