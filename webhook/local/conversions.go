// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package local

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/url"
	"sync"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/util/retry"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/log"
	"github.com/wherry-dev/wherry/webhook"
)

const (
	// convertPath is the default path for conversions.
	convertPath = "/convert"
	// savedConversionAnnotation contains the original conversion of a
	// definition, so that it can be restored after the process was killed.
	savedConversionAnnotation = "webhook-local/conversion-before"
)

// savedConversion is the content of savedConversionAnnotation as JSON.
type savedConversion struct {
	URL    string         `json:"url"`    // of this process
	Before map[string]any `json:"before"` // the original conversion
}

// Conversions makes the API server use the conversion webhook of this process
// for custom resources. Add it to a manager: it changes the
// CustomResourceDefinitions when the webhook server is running, before the
// caches start, and restores them when the manager stops. With several
// replicas, only the last one is called.
//
// If the process is killed, or cannot write because it lost its leadership, the
// definitions are not restored until the process is started again. Until then,
// objects can be read only in their stored version. While a definition is
// changed, kubectl apply fails for a manifest that refers to a Service, because
// the definition would then have both a Service and a URL. Stop the process,
// and then apply the manifest again.
type Conversions struct {
	// Client writes the definitions. It needs permission to patch them.
	Client client.Client

	// Server is the webhook server. The definitions are changed when it has
	// started.
	Server webhook.Server

	// Address is the "host:port" at which the API server can reach Server; see
	// Webhooks.
	Address string

	// CABundle contains the PEM certificates to verify the server's
	// certificate.
	CABundle []byte

	// Definitions are the names of existing CustomResourceDefinitions, such as
	// "widgets.example.com". If a definition has a conversion webhook, its path
	// is used, otherwise /convert.
	Definitions []string

	setUp   sync.Once
	written chan struct{} // closed when all definitions are written
}

// NeedLeaderElection returns false: conversions do not need leadership.
func (*Conversions) NeedLeaderElection() bool { return false }

// String returns the name of the runnable for errors and logs.
func (*Conversions) String() string { return "local conversion webhooks" }

// WaitForConversions blocks until the definitions are changed. It returns false
// if ctx ended first.
func (c *Conversions) WaitForConversions(ctx context.Context) bool {
	select {
	case <-c.done():
		return true
	case <-ctx.Done():
		return false
	}
}

func (c *Conversions) done() chan struct{} {
	c.setUp.Do(func() { c.written = make(chan struct{}) })
	return c.written
}

// Start changes the definitions, and restores them when ctx ends. It can be
// called once. If someone else has changed the conversion of a definition in
// the meantime, it is not restored.
func (c *Conversions) Start(ctx context.Context) error {
	if !waitForServer(ctx, c.Server) {
		return nil
	}
	var changed []string
	defer func() { c.restoreAll(ctx, changed) }()
	for _, name := range c.Definitions {
		definition, err := c.read(ctx, name)
		if err == nil {
			changed = append(changed, name) // also if redirect fails: the write may have succeeded
			err = c.redirect(ctx, definition)
		}
		if err != nil {
			return fmt.Errorf("conversion of %s: %w", name, err)
		}
	}
	close(c.done())
	log.FromContext(ctx).Info("The API server uses the conversion webhook of this process"+loopbackLimit(c.Address), "address", c.Address)
	<-ctx.Done()
	return nil
}

// redirect changes the definition so that the API server calls this process.
func (c *Conversions) redirect(ctx context.Context, definition *unstructured.Unstructured) error {
	original, err := originalConversion(definition)
	if err != nil {
		return err
	}
	saved, err := json.Marshal(savedConversion{URL: c.urlFor(original), Before: original})
	if err != nil {
		return err
	}
	changed := definition.DeepCopy()
	annotations := changed.GetAnnotations()
	if annotations == nil {
		annotations = map[string]string{}
	}
	annotations[savedConversionAnnotation] = string(saved)
	changed.SetAnnotations(annotations)
	if err := setConversion(changed, c.localConversion(original)); err != nil {
		return err
	}
	return c.Client.Patch(ctx, changed, client.MergeFrom(definition))
}

// restoreAll restores the conversions of the definitions.
func (c *Conversions) restoreAll(ctx context.Context, names []string) {
	limit, cancel := context.WithTimeout(context.WithoutCancel(ctx), removeTimeout)
	defer cancel()
	for _, name := range names {
		err := retry.RetryOnConflict(retry.DefaultRetry, func() error { return c.restore(limit, name) })
		if err != nil {
			log.FromContext(ctx).Error(err, "Could not restore the conversion of a CustomResourceDefinition", "name", name)
		}
	}
}

// restore restores the conversion of the definition if it still refers to this
// process.
func (c *Conversions) restore(ctx context.Context, name string) error {
	definition, err := c.read(ctx, name)
	if err != nil {
		return client.IgnoreNotFound(err)
	}
	original, err := originalConversion(definition)
	if err != nil {
		return err
	}
	if current := endpointOf(definition); current.url != c.urlFor(original) || current.bundle != c.bundle() {
		log.FromContext(ctx).Info("Did not restore the conversion of a CustomResourceDefinition because it was changed by someone else", "name", name)
		return nil
	}
	restored := definition.DeepCopy()
	unstructured.RemoveNestedField(restored.Object, "metadata", "annotations", savedConversionAnnotation)
	if err := setConversion(restored, original); err != nil {
		return err
	}
	return c.Client.Patch(ctx, restored, client.MergeFromWithOptions(definition, client.MergeFromWithOptimisticLock{}))
}

// read returns the definition from the server. It sends an empty patch, because
// Client may read from a cache that has not started yet.
func (c *Conversions) read(ctx context.Context, name string) (*unstructured.Unstructured, error) {
	u := emptyDefinition(name)
	return u, c.Client.Patch(ctx, u, client.RawPatch(types.MergePatchType, []byte("{}")))
}

func emptyDefinition(name string) *unstructured.Unstructured {
	u := &unstructured.Unstructured{}
	u.SetGroupVersionKind(schema.GroupVersionKind{Group: "apiextensions.k8s.io", Version: "v1", Kind: "CustomResourceDefinition"})
	u.SetName(name)
	return u
}

// localConversion returns the original conversion with the URL of this process.
func (c *Conversions) localConversion(original map[string]any) map[string]any {
	versions := []any{"v1"}
	if given, _, _ := unstructured.NestedSlice(original, "webhook", "conversionReviewVersions"); len(given) > 0 {
		versions = given
	}
	clientConfig := map[string]any{"url": c.urlFor(original), "caBundle": c.bundle()}
	return map[string]any{"strategy": "Webhook", "webhook": map[string]any{"conversionReviewVersions": versions, "clientConfig": clientConfig}}
}

// urlFor returns the URL at which this process serves the conversion.
func (c *Conversions) urlFor(original map[string]any) string {
	return urlAt(c.Address, pathOf(original))
}

func (c *Conversions) bundle() string { return base64.StdEncoding.EncodeToString(c.CABundle) }

// endpoint is the URL and CA of a conversion webhook.
type endpoint struct{ url, bundle string }

func endpointOf(definition *unstructured.Unstructured) (at endpoint) {
	at.url, _, _ = unstructured.NestedString(definition.Object, "spec", "conversion", "webhook", "clientConfig", "url")
	at.bundle, _, _ = unstructured.NestedString(definition.Object, "spec", "conversion", "webhook", "clientConfig", "caBundle")
	return at
}

// originalConversion returns the conversion that the definition has without
// processes like this one.
func originalConversion(definition *unstructured.Unstructured) (map[string]any, error) {
	original, _, err := unstructured.NestedMap(definition.Object, "spec", "conversion")
	if err != nil {
		return nil, err
	}
	if text, found := definition.GetAnnotations()[savedConversionAnnotation]; found {
		var saved savedConversion
		if err := json.Unmarshal([]byte(text), &saved); err != nil {
			return nil, fmt.Errorf("annotation %s: %w", savedConversionAnnotation, err)
		}
		// If the URL is different, the conversion was changed after the annotation was written.
		if endpointOf(definition).url == saved.URL {
			original = saved.Before
		}
	}
	if len(original) == 0 {
		original = map[string]any{"strategy": "None"}
	}
	return original, nil
}

func setConversion(definition *unstructured.Unstructured, conversion map[string]any) error {
	return unstructured.SetNestedMap(definition.Object, conversion, "spec", "conversion")
}

// pathOf returns the path of a conversion's Service or URL. Default:
// convertPath.
func pathOf(conversion map[string]any) string {
	if of, _, _ := unstructured.NestedString(conversion, "webhook", "clientConfig", "service", "path"); of != "" {
		return of
	}
	text, _, _ := unstructured.NestedString(conversion, "webhook", "clientConfig", "url")
	if given, err := url.Parse(text); err == nil && given.Path != "" {
		return given.Path
	}
	return convertPath
}
