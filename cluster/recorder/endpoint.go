// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package recorder

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"
)

// sendLimit is the request timeout if the HTTP client has none. It is longer than the API server's
// own timeout of one minute.
const sendLimit = 2 * time.Minute

// An endpoint sends requests to one of the two event APIs, core/v1 or events.k8s.io/v1.
type endpoint struct{ client *rest.RESTClient }

// newEndpoint returns the endpoint for the API version gv under path, such as "/apis". event is an
// object of that API's Event type. If httpClient is nil, one is created from config.
func newEndpoint(
	config *rest.Config, httpClient *http.Client, path string, gv schema.GroupVersion, event runtime.Object,
) (endpoint, error) {
	scheme := runtime.NewScheme()
	scheme.AddKnownTypes(gv, event)
	metav1.AddToGroupVersion(scheme, gv)

	config = rest.CopyConfig(config)
	config.APIPath, config.GroupVersion = path, &gv
	config.NegotiatedSerializer = rest.CodecFactoryForGeneratedClient(scheme, serializer.NewCodecFactory(scheme)).WithoutConversion()

	if httpClient == nil {
		var err error
		if httpClient, err = rest.HTTPClientFor(config); err != nil {
			return endpoint{}, err
		}
	}
	client, err := rest.RESTClientForConfigAndClient(config, httpClient)
	return endpoint{client}, err
}

// prepare applies the settings that are common to all requests for event.
func (e endpoint) prepare(r *rest.Request, event metav1.Object) *rest.Request {
	return r.UseProtobufAsDefault().
		Namespace(event.GetNamespace()).
		Resource("events").
		Timeout(cmp.Or(e.client.Client.Timeout, sendLimit))
}

func (e endpoint) create(ctx context.Context, event metav1.Object) rest.Result {
	return e.prepare(e.client.Post(), event).Body(event).Do(ctx)
}

func (e endpoint) update(ctx context.Context, event metav1.Object) rest.Result {
	return e.prepare(e.client.Put(), event).Name(event.GetName()).Body(event).Do(ctx)
}

func (e endpoint) patch(ctx context.Context, event metav1.Object, patch []byte) rest.Result {
	return e.prepare(e.client.Patch(types.StrategicMergePatchType), event).Name(event.GetName()).Body(patch).Do(ctx)
}

// unanswered reports whether a request failed without a status from the server. Only these failures
// are worth retrying, because rest.Request has already made any retries that the server asked for.
func unanswered(err error) bool {
	var status *apierrors.StatusError
	return err != nil && !errors.As(err, &status)
}
