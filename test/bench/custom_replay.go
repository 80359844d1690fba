// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bytes"
	"encoding/json"
	"fmt"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/test/bench/internal/crds"
	"github.com/wherry-dev/wherry/test/bench/internal/workload"
)

// replayedApps is the number of Apps that get a burst of events.
const replayedApps = 500

// newAppReplay returns a replay (a fake API server; see replay.go) that serves a list of Apps and
// then a burst of events for them. It copies the cluster's Apps as unstructured objects, so that
// their JSON resembles what a real server sends.
func newAppReplay(c *cluster) (*replay, error) {
	ctx, cancel := c.stepContext()
	defer cancel()
	list := &unstructured.UnstructuredList{}
	list.SetGroupVersionKind(workload.GroupVersion.WithKind("AppList"))
	if err := c.List(ctx, list); err != nil {
		return nil, err
	}

	samples := list.Items
	list.Items = nil
	list.SetResourceVersion("1")
	for i := range replayedApps {
		app := samples[i%len(samples)].DeepCopy()
		app.SetName(fmt.Sprint("app-", i))
		app.SetUID(types.UID(fmt.Sprint("uid-", i)))
		app.SetResourceVersion("1")
		setReadyPods(app, 0)
		list.Items = append(list.Items, *app)
	}

	encoded, err := json.Marshal(list)
	if err != nil {
		return nil, err
	}
	r := &replay{lists: map[string][]byte{"apps": encoded}, changing: "apps", release: make(chan struct{})}
	r.events, err = burstOfApps(list.Items)
	return r, err
}

func setReadyPods(app *unstructured.Unstructured, pods int) {
	app.Object["status"] = map[string]any{"observedGeneration": app.GetGeneration(), "readyPods": int64(pods)}
}

// burstOfApps returns a watch stream that changes the status of each App in turn. The last event
// adds an App named workload.LastOwner, which tells the measured program that the burst is over.
func burstOfApps(apps []unstructured.Unstructured) ([]byte, error) {
	var events bytes.Buffer
	for i := range workload.AppBurst {
		app := apps[i%len(apps)].DeepCopy()
		app.SetResourceVersion(fmt.Sprint(i + 2)) // the list has version 1
		setReadyPods(app, i+1)
		event := metav1.WatchEvent{Type: "MODIFIED", Object: runtime.RawExtension{Object: app}}
		if i == workload.AppBurst-1 {
			event.Type = "ADDED"
			app.SetName(workload.LastOwner)
			app.SetUID("uid-last")
		}

		if err := json.NewEncoder(&events).Encode(event); err != nil {
			return nil, err
		}
	}
	return events.Bytes(), nil
}

// newCRDReplay returns a replay that serves only a list of CustomResourceDefinitions.
func newCRDReplay(*cluster) (*replay, error) {
	list := &apiextensionsv1.CustomResourceDefinitionList{ListMeta: metav1.ListMeta{ResourceVersion: "1"}}
	for _, crd := range crds.All() {
		crd.ResourceVersion = "1"
		list.Items = append(list.Items, *crd)
	}

	asProtobuf, err := encodeProtobuf(list) // also sets the kind, for the JSON
	if err != nil {
		return nil, err
	}
	asJSON, err := json.Marshal(list)
	if err != nil {
		return nil, err
	}

	const resource = "customresourcedefinitions"
	return &replay{lists: map[string][]byte{resource: asProtobuf}, listsInJSON: map[string][]byte{resource: asJSON}}, nil
}
