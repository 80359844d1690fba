// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package apiutil

import (
	"fmt"
	"net/http"
	"reflect"
	"strings"
	"sync"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/internal/client/impersonation"
)

var (
	protobufLock sync.RWMutex
	// protobufScheme holds the kinds added by AddToProtobufScheme. Those of k8s.io/api are in apiPackages.
	protobufScheme = runtime.NewScheme()
)

// AddToProtobufScheme makes clients use protobuf for the kinds that add registers. The server must support
// protobuf for them, and their Go types must implement it. The kinds of k8s.io/api are always included. It may
// be called at any time and applies to later requests.
func AddToProtobufScheme(add func(*runtime.Scheme) error) error {
	protobufLock.Lock()
	defer protobufLock.Unlock()
	return add(protobufScheme)
}

// SpeaksProtobuf reports whether clients use protobuf for a kind.
func SpeaksProtobuf(kind schema.GroupVersionKind) bool {
	if isAPIVersion(kind.GroupVersion()) {
		return true
	}
	protobufLock.RLock()
	defer protobufLock.RUnlock()
	return protobufScheme.Recognizes(kind)
}

// RESTClientForGVK returns a REST client for the group and version of a kind.
//
// It uses protobuf if SpeaksProtobuf is true for the kind, unless forceDisableProtoBuf or isUnstructured is set
// or config has a content type. Otherwise it uses JSON. Responses are decoded without conversion, with codecs
// or, if isUnstructured is set, as unstructured objects. The target is set to its zero value first.
//
// CBOR replaces JSON as client-go's feature gates and config say, for typed objects only if codecs support it.
//
// config is copied; httpClient is required. The config's Impersonate applies, as it does for a client.
func RESTClientForGVK(
	kind schema.GroupVersionKind,
	forceDisableProtoBuf bool,
	isUnstructured bool,
	config *rest.Config,
	codecs serializer.CodecFactory,
	httpClient *http.Client,
) (rest.Interface, error) {
	if config == nil || httpClient == nil {
		return nil, fmt.Errorf("create REST client for %s: config and httpClient must not be nil", kind)
	}
	httpClient, err := impersonation.Client(config, httpClient)
	if err != nil {
		return nil, fmt.Errorf("create REST client for %s: %w", kind, err)
	}

	cfg := rest.CopyConfig(config)
	cfg.APIPath, cfg.GroupVersion = apiPath(kind.Group), &schema.GroupVersion{Group: kind.Group, Version: kind.Version}
	if cfg.UserAgent == "" {
		cfg.UserAgent = rest.DefaultKubernetesUserAgent()
	}
	if isUnstructured {
		return rest.RESTClientForConfigAndClient(dynamic.ConfigFor(cfg), httpClient)
	}
	if cfg.ContentType == "" && !forceDisableProtoBuf && SpeaksProtobuf(kind) {
		cfg.ContentType = runtime.ContentTypeProtobuf
	}
	avoidUnsupportedCBOR(cfg, codecs)
	cfg.NegotiatedSerializer = zeroingSerializer{serializer.WithoutConversionCodecFactory{CodecFactory: codecs}}
	return rest.RESTClientForConfigAndClient(cfg, httpClient)
}

// avoidUnsupportedCBOR keeps a client from asking for CBOR that its codecs cannot decode. With the feature gate
// ClientsPreferCBOR, an empty content type means CBOR.
func avoidUnsupportedCBOR(cfg *rest.Config, codecs serializer.CodecFactory) {
	if _, supported := runtime.SerializerInfoForMediaType(codecs.SupportedMediaTypes(), runtime.ContentTypeCBOR); supported {
		return
	}
	if cfg.ContentType == "" || cfg.ContentType == runtime.ContentTypeCBOR {
		cfg.ContentType = runtime.ContentTypeJSON
	}
	if strings.Contains(cfg.AcceptContentTypes, runtime.ContentTypeCBOR) {
		cfg.AcceptContentTypes = ""
	}
}

// apiPath returns the first segment of a group's URL path.
func apiPath(group string) string {
	if group == "" {
		return corePath
	}
	return namedPath
}

// zeroingSerializer sets the target of a decoder to its zero value, so that no old field survives.
type zeroingSerializer struct{ runtime.NegotiatedSerializer }

func (s zeroingSerializer) DecoderToVersion(d runtime.Decoder, gv runtime.GroupVersioner) runtime.Decoder {
	return zeroingDecoder{s.NegotiatedSerializer.DecoderToVersion(d, gv)}
}

type zeroingDecoder struct{ runtime.Decoder }

func (d zeroingDecoder) Decode(data []byte, defaults *schema.GroupVersionKind, into runtime.Object) (runtime.Object, *schema.GroupVersionKind, error) {
	Zero(into)
	return d.Decoder.Decode(data, defaults, into)
}

// Zero sets the value that a pointer points to to its zero value. It ignores anything else.
func Zero(obj any) {
	if obj == nil {
		return
	}
	if v := reflect.ValueOf(obj); v.Kind() == reflect.Pointer && !v.IsNil() {
		v.Elem().SetZero()
	}
}
