// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"bytes"
	"io"
	"net/http"
	"slices"
	"sync"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/client"
)

// steps notes what the scenario's steps write.
type steps struct {
	client  client.Client // for the steps
	current int

	// mu guards the maps while a step or Check runs, because those may use several goroutines.
	mu      sync.Mutex
	written map[int]map[string]bool // resources, by step
	created map[int][]creation
	times   map[string]int // how often each object was created, by its key
}

// creation is an object that a step created, as it was then.
type creation struct {
	resource string
	object   *unstructured.Unstructured
}

func (x *exploration) newSteps() (*steps, error) {
	s := &steps{written: map[int]map[string]bool{}, created: map[int][]creation{}, times: map[string]int{}}
	config := rest.CopyConfig(x.config)
	config.Wrap(func(next http.RoundTripper) http.RoundTripper { return &stepTransport{next, s} })
	var err error
	s.client, err = client.New(config, client.Options{Scheme: x.scenario.Options.Scheme})
	return s, err
}

type stepTransport struct {
	next  http.RoundTripper
	steps *steps
}

// RoundTrip implements http.RoundTripper.
func (t *stepTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	about, ok := targetOf(req)
	if !ok || about.verb == "read" || about.verb == "watch" {
		return t.next.RoundTrip(req)
	}
	t.steps.noteWrite(about)
	if about.verb != "create" && about.verb != "apply" || about.subresource != "" {
		return t.next.RoundTrip(req)
	}
	res, err := t.next.RoundTrip(withJSONAnswer(req))
	if err != nil || res.StatusCode != http.StatusCreated {
		return res, err
	}
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	if err != nil {
		return nil, err
	}
	res.Body = io.NopCloser(bytes.NewReader(body))
	object := &unstructured.Unstructured{}
	if err := object.UnmarshalJSON(body); err != nil {
		return nil, err
	}
	t.steps.noteCreation(about, object)
	return res, nil
}

// noteWrite records a write that the current step is about to send.
func (s *steps) noteWrite(about target) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if s.written[s.current] == nil {
		s.written[s.current] = map[string]bool{}
	}
	s.written[s.current][about.resource] = true
	// What the step goes on to change cannot be created again as it was.
	s.created[s.current] = slices.DeleteFunc(s.created[s.current], func(c creation) bool {
		return c.resource == about.resource && c.object.GetNamespace() == about.namespace && c.object.GetName() == about.name
	})
}

// noteCreation records an object that the current step has created.
func (s *steps) noteCreation(about target, object *unstructured.Unstructured) {
	s.mu.Lock()
	defer s.mu.Unlock()

	s.times[keyOf(about.resource, object.GetNamespace(), object.GetName())]++
	if about.verb == "create" && about.resource != "namespaces" && object.GetGenerateName() == "" {
		s.created[s.current] = append(s.created[s.current], creation{about.resource, object})
	}
}
