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

// target is a webhook configuration or a CRD that gets the CAs. It is unstructured, so that a write keeps the fields of newer
// API servers.
type target struct {
	kind    metav1.TypeMeta
	name    string
	options *Options
	object  *unstructured.Unstructured // as last read or written; empty if the read failed
}

func targetsOf(o *Options) (all []*target) {
	add := func(apiVersion, kind string, names []string) {
		for _, name := range names {
			all = append(all, &target{metav1.TypeMeta{APIVersion: apiVersion, Kind: kind}, name, o, &unstructured.Unstructured{}})
		}
	}
	add("apiextensions.k8s.io/v1", "CustomResourceDefinition", o.CustomResourceDefinitions)
	add("admissionregistration.k8s.io/v1", "MutatingWebhookConfiguration", o.MutatingWebhookConfigurations)
	add("admissionregistration.k8s.io/v1", "ValidatingWebhookConfiguration", o.ValidatingWebhookConfigurations)
	return all
}

func (t *target) String() string { return t.kind.Kind + " " + t.name }

// read updates object. A CRD can have megabytes, so it is downloaded only if it has changed.
func (t *target) read(ctx context.Context, c client.Reader) error {
	key, head := client.ObjectKey{Name: t.name}, &metav1.PartialObjectMetadata{TypeMeta: t.kind}
	if known := t.object.GetResourceVersion(); known != "" && c.Get(ctx, key, head) == nil && head.ResourceVersion == known {
		return nil
	}
	obj := &unstructured.Unstructured{}
	obj.SetGroupVersionKind(t.kind.GroupVersionKind())
	err := c.Get(ctx, key, obj)
	t.keep(obj)
	return err
}

// keep stores an object without the schemas of a CRD.
func (t *target) keep(obj *unstructured.Unstructured) {
	unstructured.RemoveNestedField(obj.Object, "spec", "versions")
	t.object = obj
}

// clientConfigs returns those parts of an object that call this server, and the number that call others.
func (t *target) clientConfigs(obj *unstructured.Unstructured) (ours []map[string]any, others int) {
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

// hostOf returns the name that the API server expects in the certificate.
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

func casOf(config map[string]any, now time.Time) []*x509.Certificate {
	text, _ := base64.StdEncoding.DecodeString(textAt(config, "caBundle")) // the API server has encoded it
	return unexpired(text, now)
}

// trusted returns the CAs that the object has for this server.
func (t *target) trusted(now time.Time) (all []*x509.Certificate) {
	configs, _ := t.clientConfigs(t.object)
	for _, config := range configs {
		all = append(all, casOf(config, now)...)
	}
	return all
}

// distrusts reports whether a webhook of the object calls this server without the CA of c.
func (t *target) distrusts(c *certificate, now time.Time) bool {
	configs, _ := t.clientConfigs(t.object)
	return slices.ContainsFunc(configs, func(config map[string]any) bool { return !slices.ContainsFunc(casOf(config, now), c.ca.Equal) })
}

// publish writes the CAs if the object has others. That fails with a conflict if it has changed since it was read.
func (t *target) publish(ctx context.Context, c client.Writer, cas []byte) (differed bool, err error) {
	changed, text := t.object.DeepCopy(), base64.StdEncoding.EncodeToString(cas)
	configs, _ := t.clientConfigs(changed)
	for _, config := range configs {
		differed = differed || config["caBundle"] != text
		config["caBundle"] = text
	}
	if !differed {
		return false, nil
	}
	if err := c.Patch(ctx, changed, client.MergeFromWithOptions(t.object, client.MergeFromWithOptimisticLock{})); err != nil {
		return true, err
	}
	t.keep(changed)
	return true, nil
}
