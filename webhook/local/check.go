// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package local

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/log"
	"github.com/wherry-dev/wherry/internal/embedded"
	"github.com/wherry-dev/wherry/internal/extension"
	"github.com/wherry-dev/wherry/internal/reads"
	"github.com/wherry-dev/wherry/internal/restmapping"
	"github.com/wherry-dev/wherry/webhook"
)

// checkTimeout is the timeout for reading one CRD.
const checkTimeout = 10 * time.Second

// warnAboutConversions logs an error for each kind that this process can convert but whose CRD does
// not call this process. Without a conversion webhook, the API server merely changes an object's
// apiVersion, prunes the fields that the other version lacks, and reports success.
func (w *Webhooks) warnAboutConversions(ctx context.Context) {
	for _, kind := range convertedKinds(w.Server) {
		crd, err := w.readCRD(ctx, kind)
		if err != nil {
			err = fmt.Errorf("cannot check whether the CRD uses this process for conversion: %w", err)
		} else {
			err = checkConversion(crd, w.Address)
		}

		if err != nil && ctx.Err() == nil {
			log.FromContext(ctx).Error(err, "Fields can be lost when objects of this kind are converted between API versions",
				"kind", kind.String(), "advice", "in a project from wherry new, use make run; otherwise add local.Conversions to the manager")
		}
	}
}

// convertedKinds returns the kinds for which server has a conversion webhook.
func convertedKinds(server webhook.Server) []schema.GroupKind {
	// Other implementations, such as test doubles, may have no mux.
	found, ok := embedded.Find[*webhook.DefaultServer](server)
	if !ok {
		return nil
	}

	handler, _ := found.WebhookMux().Handler(&http.Request{URL: &url.URL{Path: convertPath}})
	if conversions, ok := handler.(extension.ConversionHandler); ok {
		return conversions.ConvertedKinds()
	}
	return nil
}

// readCRD returns the CRD of kind. It bypasses the cache, which would require permission to list
// and watch CRDs.
func (w *Webhooks) readCRD(ctx context.Context, kind schema.GroupKind) (*unstructured.Unstructured, error) {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()

	mapping, err := restmapping.Lookup(ctx, w.Client.RESTMapper(), kind.WithVersion(""))
	if err != nil {
		return nil, err
	}

	crd := emptyDefinition(mapping.Resource.GroupResource().String())
	return crd, w.Client.Get(new(reads.Live).Into(ctx), client.ObjectKeyFromObject(crd), crd)
}

// checkConversion returns an error unless crd has a conversion webhook at address.
func checkConversion(crd *unstructured.Unstructured, address string) error {
	if strategy, _, _ := unstructured.NestedString(crd.Object, "spec", "conversion", "strategy"); strategy != "Webhook" {
		return errors.New("the installed CRD has no conversion webhook, so the API server drops fields that the other version does not have")
	}
	if endpointOf(crd).url != urlAt(address, convertPath) {
		return errors.New("the installed CRD calls the conversion webhook of another process, which may not know the current fields")
	}
	return nil
}
