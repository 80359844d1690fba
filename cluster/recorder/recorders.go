// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package recorder

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"os"
	"strings"
	"sync"
	"time"
	"unicode/utf8"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	eventsv1 "k8s.io/api/events/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/record"
	"k8s.io/client-go/tools/reference"

	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/internal/client/impersonation"
)

const (
	maxInstance = 128  // characters of reportingInstance, a limit of the API
	maxNote     = 1024 // bytes of a note, a limit of the API

	// flushLimit limits the time to send the remaining events when the program stops.
	flushLimit = 5 * time.Second
)

// Options are the options of New.
type Options struct {
	// HTTPClient sends the events. It is required.
	HTTPClient *http.Client
	// Scheme maps Go types to GroupVersionKinds. Nil means apiutil.DefaultScheme.
	Scheme *runtime.Scheme
	// Log receives every event at V(1), and errors about events that could not be sent.
	Log logr.Logger
	// EventBroadcaster, if set, receives the core/v1 events instead of the recorders' own broadcaster.
	EventBroadcaster record.EventBroadcaster
}

// Recorders is a Provider. It sends events from when the first one is recorded until Run returns.
type Recorders struct {
	scheme *runtime.Scheme
	log    logr.Logger
	host   string
	core   *coreSender
	series *seriesSender
	shared bool // the broadcaster is the program's

	mu      sync.Mutex
	senders *senders // guarded by mu: nil until they are needed
	stopped bool     // guarded by mu
}

// senders stops the two senders.
type senders struct{ cancel, stopCore, stopSeries func() }

var _ Provider = (*Recorders)(nil)

// New returns recorders that send events to the API server in config. It sends no request. Call Run,
// which ends the goroutines that the first event starts.
func New(config *rest.Config, options Options) (*Recorders, error) {
	r := &Recorders{scheme: options.Scheme, log: options.Log, shared: options.EventBroadcaster != nil}
	if r.scheme == nil {
		r.scheme = apiutil.DefaultScheme()
	}
	r.host, _ = os.Hostname() // events are valid without it
	httpClient, err := impersonation.Client(config, options.HTTPClient)
	if err != nil {
		return nil, fmt.Errorf("create event recorders: %w", err)
	}
	core, err := newEndpoint(config, httpClient, "/api", corev1.SchemeGroupVersion, &corev1.Event{})
	if err != nil {
		return nil, fmt.Errorf("create event recorders: %w", err)
	}
	events, err := newEndpoint(config, httpClient, "/apis", eventsv1.SchemeGroupVersion, &eventsv1.Event{})
	if err != nil {
		return nil, fmt.Errorf("create event recorders: %w", err)
	}
	r.core, r.series = &coreSender{api: core, broadcaster: options.EventBroadcaster}, &seriesSender{api: events, log: r.log}
	return r, nil
}

// whileRunning starts the senders if necessary and calls send, unless they have been stopped.
func (r *Recorders) whileRunning(send func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.stopped {
		r.log.V(1).Info("Dropped an event that was recorded after shutdown")
		return
	}
	if r.senders == nil {
		ctx, cancel := context.WithCancel(context.Background())
		r.senders = &senders{cancel, r.core.start(ctx, r.log), r.series.start(ctx)}
	}
	send()
}

// Run sends events until ctx is done, and then the remaining ones within a time limit. It may be called once.
func (r *Recorders) Run(ctx context.Context) {
	if r.shared {
		r.whileRunning(func() {}) // the program can record with its broadcaster directly
	}
	<-ctx.Done()
	r.mu.Lock()
	s := r.senders
	r.senders, r.stopped = nil, true
	r.mu.Unlock()
	if s == nil {
		return
	}
	defer s.cancel()
	defer time.AfterFunc(flushLimit, s.cancel).Stop()
	s.stopSeries()
	s.stopCore()
}

// GetEventRecorder returns a recorder for events.k8s.io/v1 events.
func (r *Recorders) GetEventRecorder(name string) EventRecorder {
	return &eventRecorder{r, name, r.instance(name)}
}

// GetEventRecorderFor returns a recorder for core/v1 events.
func (r *Recorders) GetEventRecorderFor(name string) record.EventRecorder {
	return &coreRecorder{r, corev1.EventSource{Component: name}}
}

// instance returns the reportingInstance of this process.
func (r *Recorders) instance(name string) string { return truncate(name+"-"+r.host, maxInstance) }

// truncate shortens s to at most n bytes without splitting a character.
func truncate(s string, n int) string {
	if len(s) <= n {
		return s
	}
	for n > 0 && !utf8.RuneStart(s[n]) {
		n--
	}
	return strings.Clone(s[:n]) // a substring would keep all of s in memory
}

// reference returns a reference to an object. If obj is a reference itself, it returns a copy.
func (r *Recorders) reference(obj runtime.Object) (*corev1.ObjectReference, error) {
	if apiutil.IsNil(obj) {
		return nil, apiutil.ErrNilObject
	}
	if ref, ok := obj.(*corev1.ObjectReference); ok {
		return ref.DeepCopy(), nil
	}
	if own := obj.GetObjectKind().GroupVersionKind(); own.Kind != "" && own.Version != "" {
		return reference.GetReference(r.scheme, obj) // it does not ask the scheme
	}
	// The default scheme does not contain k8s.io/api, and an object may name only a part of its kind.
	scheme := r.scheme
	gvk, unknown := apiutil.GVKForObject(obj, scheme)
	if unknown == nil {
		scheme = apiutil.SchemeFor(obj, gvk, scheme)
	}
	ref, err := reference.GetReference(scheme, obj)
	if err != nil {
		return nil, cmp.Or(unknown, err)
	}
	if unknown == nil && (ref.APIVersion == "" || ref.Kind == "") {
		ref.APIVersion, ref.Kind = gvk.ToAPIVersionAndKind()
	}
	return ref, nil
}

// namespaceFor returns the namespace for an event about an object.
func namespaceFor(ref *corev1.ObjectReference) string {
	if ref.Namespace == "" {
		return "default"
	}
	return ref.Namespace
}

// checkType returns an error unless the API accepts the event type.
func checkType(eventtype string) error {
	if eventtype != corev1.EventTypeNormal && eventtype != corev1.EventTypeWarning {
		return fmt.Errorf("invalid event type %q: must be %s or %s", eventtype, corev1.EventTypeNormal, corev1.EventTypeWarning)
	}
	return nil
}

// logInvalid logs an event that cannot be recorded.
func (r *Recorders) logInvalid(err error, reason, note string) {
	r.log.Error(err, "Dropped an invalid event", "reason", reason, "note", note)
}

// logEvent logs a recorded event.
func (r *Recorders) logEvent(ref *corev1.ObjectReference, eventtype, reason, action, note string) {
	log := r.log.V(1)
	if !log.Enabled() {
		return // skip the allocations below
	}
	log.Info(note, "type", eventtype, "object", strings.TrimPrefix(ref.Namespace+"/"+ref.Name, "/"),
		"kind", ref.Kind, "reason", reason, "action", action)
}
