// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package envtest

import (
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/webhook/conversion"
)

// conversionPath is the path of a manager's conversion webhook.
const conversionPath = "convert"

// withConversion returns copies of the CRDs. If this process converts a kind, its CRD calls this process. Otherwise, a webhook of a
// Service is removed, because there is no such Service in a test. If the options are not prepared, nothing is changed.
func withConversion(crds []*apiextensionsv1.CustomResourceDefinition, scheme *runtime.Scheme, o *WebhookInstallOptions) ([]*apiextensionsv1.CustomResourceDefinition, error) {
	if scheme == nil {
		scheme = apiutil.DefaultScheme()
	}
	var out []*apiextensionsv1.CustomResourceDefinition
	for _, crd := range crds {
		crd = crd.DeepCopy()
		out = append(out, crd)
		if len(o.LocalServingCAData) == 0 || crd.Spec.PreserveUnknownFields {
			continue
		}
		kind := schema.GroupKind{Group: crd.Spec.Group, Kind: crd.Spec.Names.Kind}
		if !o.IgnoreSchemeConvertible && !converts(scheme, kind) {
			if byService(crd.Spec.Conversion) {
				crd.Spec.Conversion = nil
			}
			continue
		}
		address, err := o.address()
		if err != nil {
			return nil, err
		}
		url := "https://" + address + "/" + conversionPath
		crd.Spec.Conversion = &apiextensionsv1.CustomResourceConversion{
			Strategy: apiextensionsv1.WebhookConverter,
			Webhook: &apiextensionsv1.WebhookConversion{
				ConversionReviewVersions: []string{"v1", "v1beta1"},
				ClientConfig:             &apiextensionsv1.WebhookClientConfig{URL: &url, CABundle: o.LocalServingCAData},
			},
		}
	}
	return out, nil
}

// byService reports whether a conversion needs a webhook and has no URL for it, so that only a Service in a cluster could answer.
func byService(c *apiextensionsv1.CustomResourceConversion) bool {
	if c == nil || c.Webhook == nil {
		return c != nil && c.Strategy == apiextensionsv1.WebhookConverter
	}
	return c.Webhook.ClientConfig == nil || c.Webhook.ClientConfig.URL == nil
}

// converts reports whether the Go types of a kind can be converted. If only some of its versions can, or if the scheme has no Go
// type of their own for them, the result is false, as in controller-runtime.
func converts(scheme *runtime.Scheme, kind schema.GroupKind) bool {
	var reason error
	for _, gv := range scheme.VersionsForGroupKind(kind) {
		obj, err := scheme.New(gv.WithKind(kind.Kind))
		if err != nil || gv.Version == runtime.APIVersionInternal || apiutil.FormOf(obj) != apiutil.Typed {
			continue
		}
		var ok bool
		if ok, reason = conversion.IsConvertible(scheme, obj); reason == nil {
			return ok
		}
	}
	if reason != nil {
		logger.Info("no conversion webhook", "kind", kind, "reason", reason.Error())
	}
	return false
}
