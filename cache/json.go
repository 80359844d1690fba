// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache

import (
	"bytes"
	"net/http"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	utiljson "k8s.io/apimachinery/pkg/util/json"
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/internal/rawjson"
)

// fromJSON decodes one object of the kind, or sets it aside if only its metadata can be decoded.
func (lw *listWatch) fromJSON(data []byte) (runtime.Object, error) {
	obj := lw.newItem()
	err := decodeItem(data, obj)
	if err == nil {
		return obj, nil
	}
	var head metav1.PartialObjectMetadata
	if utiljson.Unmarshal(data, &head) != nil || head.Name == "" {
		return nil, err
	}
	return lw.setAside(head.ObjectMeta, obj, err)
}

// jsonClient returns the client for a typed kind that is sent as JSON. client-go runs its watches, with two decoders of ours.
// Its own parse each event and each object once more to find their kind, and end the watch at an object that does not fit.
func (lw *listWatch) jsonClient(config *rest.Config, codecs runtime.NegotiatedSerializer, httpClient *http.Client) (rest.Interface, error) {
	config.APIPath, config.GroupVersion = "/apis", new(lw.gvk.GroupVersion())
	if lw.gvk.Group == "" {
		config.APIPath = "/api"
	}
	config.ContentType, config.AcceptContentTypes, config.NegotiatedSerializer = runtime.ContentTypeJSON, "", jsonCodecs{codecs, lw}
	return rest.RESTClientForConfigAndClient(config, httpClient)
}

type jsonCodecs struct {
	runtime.NegotiatedSerializer
	lw *listWatch
}

func (c jsonCodecs) SupportedMediaTypes() []runtime.SerializerInfo {
	all := slices.Clone(c.NegotiatedSerializer.SupportedMediaTypes())
	for n, info := range all {
		if info.MediaType == runtime.ContentTypeJSON {
			stream := *info.StreamSerializer
			stream.Serializer = eventDecoder{stream.Serializer}
			all[n].Serializer, all[n].StreamSerializer = objectDecoder{info.Serializer, c.lw}, &stream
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
	lw *listWatch
}

func (d objectDecoder) Decode(data []byte, defaults *schema.GroupVersionKind, into runtime.Object) (runtime.Object, *schema.GroupVersionKind, error) {
	obj, err := d.lw.fromJSON(data)
	if _, aside := obj.(*unreadable); into == nil && err == nil && (aside || obj.GetObjectKind().GroupVersionKind() == d.lw.gvk) {
		return obj, &d.lw.gvk, nil
	}
	return d.Serializer.Decode(data, defaults, into)
}
