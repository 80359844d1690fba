// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package listwatch

import (
	"bytes"
	"net/http"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	utiljson "k8s.io/apimachinery/pkg/util/json"
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/cache/internal/store"
	"github.com/wherry-dev/wherry/internal/rawjson"
)

// fromJSON decodes one object of the kind, or sets it aside if only its metadata can be decoded.
func (r *requester) fromJSON(data []byte) (runtime.Object, error) {
	obj := r.newItem()
	err := decodeItem(data, obj)
	if err == nil {
		return obj, nil
	}
	var head metav1.PartialObjectMetadata
	if utiljson.Unmarshal(data, &head) != nil || head.Name == "" {
		return nil, err
	}
	return r.setAside(head.ObjectMeta, obj, err)
}

// jsonClient returns the client for a typed kind that is sent as JSON. client-go runs its watches, with two decoders of ours.
// Its own parse each event and each object once more to find their kind, and end the watch at an object that does not fit.
func (r *requester) jsonClient(config *rest.Config, codecs runtime.NegotiatedSerializer, httpClient *http.Client) (rest.Interface, error) {
	config.APIPath, config.GroupVersion = "/apis", new(r.gvk.GroupVersion())
	if r.gvk.Group == "" {
		config.APIPath = "/api"
	}
	config.ContentType, config.AcceptContentTypes, config.NegotiatedSerializer = runtime.ContentTypeJSON, "", jsonCodecs{codecs, r}
	return rest.RESTClientForConfigAndClient(config, httpClient)
}

type jsonCodecs struct {
	runtime.NegotiatedSerializer
	r *requester
}

func (c jsonCodecs) SupportedMediaTypes() []runtime.SerializerInfo {
	all := slices.Clone(c.NegotiatedSerializer.SupportedMediaTypes())
	for n, info := range all {
		if info.MediaType == runtime.ContentTypeJSON {
			stream := *info.StreamSerializer
			stream.Serializer = eventDecoder{stream.Serializer}
			all[n].Serializer, all[n].StreamSerializer = objectDecoder{info.Serializer, c.r}, &stream
		}
	}
	return all
}

// eventDecoder decodes a metav1.WatchEvent, which the watch supplies. client-go's framer has checked that data is valid JSON.
type eventDecoder struct{ runtime.Serializer }

func (eventDecoder) Decode(data []byte, _ *schema.GroupVersionKind, into runtime.Object) (runtime.Object, *schema.GroupVersionKind, error) {
	if event, ok := into.(*metav1.WatchEvent); ok && splitEvent(data, event) {
		return into, nil, nil
	}
	return into, nil, utiljson.Unmarshal(data, into)
}

// splitEvent fills an event without parsing its object, and reports whether data is laid out as API servers write it.
func splitEvent(data []byte, into *metav1.WatchEvent) bool {
	for _, change := range []string{"ADDED", "MODIFIED", "DELETED"} {
		rest, ok := bytes.CutPrefix(data, []byte(`{"type":"`+change+`","object":`))
		if !ok {
			continue
		}
		object, rest, err := rawjson.SplitValue(rest)
		if err != nil || object[0] != '{' || string(rest) != "}" {
			return false
		}
		into.Type, into.Object.Raw = change, bytes.Clone(object) // the watch reuses data
		return true
	}
	return false
}

// objectDecoder decodes objects of the kind, and leaves all else to client-go: a Status, for example.
type objectDecoder struct {
	runtime.Serializer
	r *requester
}

func (d objectDecoder) Decode(data []byte, defaults *schema.GroupVersionKind, into runtime.Object) (runtime.Object, *schema.GroupVersionKind, error) {
	obj, err := d.r.fromJSON(data)
	if into == nil && err == nil {
		if _, unreadable := obj.(*store.Unreadable); unreadable || obj.GetObjectKind().GroupVersionKind() == d.r.gvk {
			return obj, &d.r.gvk, nil
		}
	}
	return d.Serializer.Decode(data, defaults, into)
}
