// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package certs

import (
	"context"
	"crypto/x509"
	"encoding/base64"
	"net/url"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/wherry-dev/wherry/client"
)

// A target is a webhook configuration or CRD that the CAs are injected into. The object is kept
// unstructured so that writes preserve fields known only to newer API servers.
type target struct {
	kind    metav1.TypeMeta
	name    string
	options *Options
	object  *unstructured.Unstructured // as last read or written; empty if the read failed
}

// targetsOf returns a target for each object that o names.
func targetsOf(o *Options) (all []*target) {
	add := func(apiVersion, kind string, names []string) {
		for _, name := range names {
			all = append(all, &target{
				kind:    metav1.TypeMeta{APIVersion: apiVersion, Kind: kind},
				name:    name,
				options: o,
				object:  &unstructured.Unstructured{},
			})
		}
	}

	add("apiextensions.k8s.io/v1", "CustomResourceDefinition", o.CustomResourceDefinitions)
	add("admissionregistration.k8s.io/v1", "MutatingWebhookConfiguration", o.MutatingWebhookConfigurations)
	add("admissionregistration.k8s.io/v1", "ValidatingWebhookConfiguration", o.ValidatingWebhookConfigurations)
	return all
}

func (t *target) String() string { return t.kind.Kind + " " + t.name }

// read refreshes t.object. Because a CRD can run to megabytes, it fetches the metadata first and
// downloads the whole object only if the resourceVersion has changed.
func (t *target) read(ctx context.Context, c client.Reader) error {
	key, metadata := client.ObjectKey{Name: t.name}, &metav1.PartialObjectMetadata{TypeMeta: t.kind}
	if version := t.object.GetResourceVersion(); version != "" && c.Get(ctx, key, metadata) == nil && metadata.ResourceVersion == version {
		return nil
	}

	obj := &unstructured.Unstructured{}
	obj.SetGroupVersionKind(t.kind.GroupVersionKind())
	err := c.Get(ctx, key, obj)
	t.keep(obj)
	return err
}

// keep stores obj as t.object. It drops the versions of a CRD, whose schemas are large and not
// needed here.
func (t *target) keep(obj *unstructured.Unstructured) {
	unstructured.RemoveNestedField(obj.Object, "spec", "versions")
	t.object = obj
}

// clientConfigs returns the clientConfig of each webhook in obj that calls this server, and the
// number of webhooks that call other servers. The maps alias obj, so modifying them modifies obj.
func (t *target) clientConfigs(obj *unstructured.Unstructured) (ours []map[string]any, others int) {
	// A webhook configuration has a list of webhooks, whereas a CRD has at most one.
	hooks, _ := obj.Object["webhooks"].([]any)
	if conversion, found, _ := unstructured.NestedFieldNoCopy(obj.Object, "spec", "conversion", "webhook"); found {
		hooks = []any{conversion}
	}

	for _, hook := range hooks {
		fields, _ := hook.(map[string]any)
		if config, _ := fields["clientConfig"].(map[string]any); slices.Contains(t.options.hosts(), hostOf(config)) {
			ours = append(ours, config)
		}
	}
	return ours, len(hooks) - len(ours)
}

// hostOf returns the host that a clientConfig calls, which is the name that the API server expects
// in the certificate.
func hostOf(config map[string]any) string {
	if u, err := url.Parse(textAt(config, "url")); err == nil && u.Host != "" {
		return u.Hostname()
	}
	return textAt(config, "service", "name") + "." + textAt(config, "service", "namespace") + ".svc"
}

func textAt(fields map[string]any, path ...string) string {
	text, _, _ := unstructured.NestedString(fields, path...)
	return text
}

// hosts returns the names under which the object calls this server.
func (t *target) hosts() (all []string) {
	configs, _ := t.clientConfigs(t.object)
	for _, config := range configs {
		all = append(all, hostOf(config))
	}
	return all
}

// casOf returns the unexpired CAs in the caBundle of a clientConfig.
func casOf(config map[string]any, now time.Time) []*x509.Certificate {
	// The API server always sends valid base64.
	text, _ := base64.StdEncoding.DecodeString(textAt(config, "caBundle"))
	return unexpired(text, now)
}

// trusted returns the unexpired CAs of all the webhooks in t that call this server.
func (t *target) trusted(now time.Time) (all []*x509.Certificate) {
	configs, _ := t.clientConfigs(t.object)
	for _, config := range configs {
		all = append(all, casOf(config, now)...)
	}
	return all
}

// distrusts reports whether any webhook in t calls this server without trusting the CA of c.
func (t *target) distrusts(c *certificate, now time.Time) bool {
	configs, _ := t.clientConfigs(t.object)
	return slices.ContainsFunc(configs, func(config map[string]any) bool {
		return !slices.ContainsFunc(casOf(config, now), c.ca.Equal)
	})
}

// publish sets the caBundle to cas in each webhook that calls this server, and skips the patch if
// they all match already. The patch fails with a conflict if the object has changed since it was
// read.
func (t *target) publish(ctx context.Context, c client.Writer, cas []byte) (differed bool, err error) {
	obj, caBundle := t.object.DeepCopy(), base64.StdEncoding.EncodeToString(cas)
	configs, _ := t.clientConfigs(obj)
	for _, config := range configs {
		differed = differed || config["caBundle"] != caBundle
		config["caBundle"] = caBundle
	}
	if !differed {
		return false, nil
	}

	if err := c.Patch(ctx, obj, client.MergeFromWithOptions(t.object, client.MergeFromWithOptimisticLock{})); err != nil {
		return true, err
	}
	t.keep(obj)
	return true, nil
}
