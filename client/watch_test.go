// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package client

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"

	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/internal/expect"
)

// These handwritten list types embed widgetList only for the methods of an ObjectList.
type (
	podPointerList struct {
		widgetList
		Items []*corev1.Pod
	}
	stringList struct {
		widgetList
		Items []string
	}
)

// schemeWithPodList returns a scheme in which the Go type of list has the kind PodList.
func schemeWithPodList(list ObjectList) *runtime.Scheme {
	scheme := runtime.NewScheme()
	scheme.AddKnownTypeWithName(apiutil.ListKind(kindOfPod), list)
	return scheme
}

// The list that is passed to Watch decides the encoding, and the Go type of the events' objects.
// With any list, a Status and an undecodable object arrive as errors.
func TestWatchDeliversObjectsInTheFormOfItsList(t *testing.T) {
	const streamFormat = `{"type":"MODIFIED","object":%s}
		{"type":"ERROR","object":%s}
		{"type":"ADDED","object":{}}`
	expiredStatus := failure(http.StatusGone, metav1.StatusReasonExpired, "too old").body

	// Decoding clears the kind of a typed object, and gives a metadata object the kind Pod.
	typedPod := pod("p")
	typedPod.TypeMeta = metav1.TypeMeta{}
	podMetadata := &metav1.PartialObjectMetadata{TypeMeta: pod("p").TypeMeta, ObjectMeta: typedPod.ObjectMeta}
	servedMetadata := podMetadata.DeepCopy()
	servedMetadata.SetGroupVersionKind(metav1.SchemeGroupVersion.WithKind("PartialObjectMetadata"))

	tests := map[string]struct {
		scheme           *runtime.Scheme
		list             ObjectList
		served, want     Object
		wantAcceptPrefix string
	}{
		"typed": {
			list:   &corev1.PodList{},
			served: pod("p"), want: typedPod, wantAcceptPrefix: protobufType + ",",
		},
		"list of pointers": {
			list: &podPointerList{}, scheme: schemeWithPodList(&podPointerList{}),
			served: pod("p"), want: typedPod, wantAcceptPrefix: protobufType + ",",
		},
		"unstructured": {
			list:   listInForm("unstructured", kindOfPod),
			served: pod("p"), want: unstructuredOf(t, pod("p")), wantAcceptPrefix: jsonType,
		},
		"metadata": {
			list:   listInForm("metadata", kindOfPod),
			served: servedMetadata, want: podMetadata, wantAcceptPrefix: protobufType + ";as=PartialObjectMetadata;",
		},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			server := newServer(t)
			stream := fmt.Sprintf(streamFormat, marshal(t, tc.served), expiredStatus)
			server.respond("GET /api/v1/pods", rawReply(stream))

			events := watchUntilClosed(t, server.client(Options{Scheme: tc.scheme}), tc.list)

			requireLen(t, "events", events, 3)
			expect.Equal(t, "first event", events[0], watch.Event{Type: watch.Modified, Object: tc.want})
			wantReason(t, "second event", apierrors.FromObject(events[1].Object), metav1.StatusReasonExpired)
			expect.Equal(t, "third event, whose object has no kind", events[2].Type, watch.Error)

			accept := server.lastRequest().header.Get("Accept")
			if !strings.HasPrefix(accept, tc.wantAcceptPrefix) {
				t.Errorf("Accept = %q, want the prefix %q", accept, tc.wantAcceptPrefix)
			}
		})
	}
}

func watchUntilClosed(t *testing.T, c WithWatch, list ObjectList) (events []watch.Event) {
	watcher, err := c.Watch(t.Context(), list)
	noError(t, err)
	for event := range watcher.ResultChan() {
		events = append(events, event)
	}
	return events
}

// Watch takes the Go type of its objects from the list's Items field.
func TestWatchNeedsAListOfObjects(t *testing.T) {
	tests := map[string]struct {
		list    ObjectList
		wantErr string
	}{
		"items are strings": {list: &stringList{}, wantErr: "not a runtime.Object"},
		"no items":          {list: &metav1.Status{}, wantErr: "no Items field"},
	}
	for name, tc := range tests {
		_, c := newForbiddingClient(t, Options{Scheme: schemeWithPodList(tc.list)})

		_, err := c.Watch(t.Context(), tc.list)

		expect.Contains(t, name+": error", fmt.Sprint(err), tc.wantErr)
	}
}
