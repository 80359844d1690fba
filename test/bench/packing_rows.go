// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/test/bench/internal/probe"
	"github.com/wherry-dev/wherry/test/bench/internal/workload"
)

const peaksRow = "hard cases: peaks and pauses"

// constantUseTable shows the heap of kinds that are in memory both packed and decoded.
var constantUseTable = replayedTable{
	newReplay: newPackingReplay,
	units:     hardTable.units,
	cases: []replayedCase{
		{flag: "list apps", title: "constant use: repeated List of 3,000 custom resources"},
		{flag: "shared pods", title: "constant use: repeated List of 5,000 pods without a copy"},
	},
}

// resyncTable shows the cost of decoding every object for a handler.
var resyncTable = replayedTable{
	newReplay: newPackingReplay,
	units:     hardTable.units,
	cases:     []replayedCase{{flag: "resync", title: "resync of 5,000 pods, per pod"}},
}

// peaksTable covers the moments in which a packed kind must be decoded all at once.
var peaksTable = replayedTable{
	newReplay: newPackingReplay,
	units:     []probe.Unit{probe.Peak, probe.Start},
	cases: []replayedCase{
		{flag: "concurrent apps", title: "four workers list 3,000 custom resources"},
		{flag: "concurrent rules", title: "the same, unstructured and with 50 strings of 170 characters each"},
		{flag: "relist", title: "relist of 5,000 pods with a field index"},
	},
}

const peaksCaption = "The peak memory of the whole process, and the time of its slowest read: a List of the workers, " +
	"or a Get during the relist. The server does not stream lists."

// newPackingReplay is like newReplay, but serves many Apps. Its burst breaks the watch of the pods.
func newPackingReplay(c *cluster) (*replay, error) {
	r, err := newReplay(c)
	if err != nil {
		return nil, err
	}

	ctx, cancel := c.stepContext()
	defer cancel()
	samples := &unstructured.UnstructuredList{}
	samples.SetGroupVersionKind(workload.GroupVersion.WithKind("AppList"))
	if err := c.List(ctx, samples); err != nil {
		return nil, err
	}

	apps, appsErr := json.Marshal(manyApps(samples, func(*unstructured.Unstructured) {}))
	rules, rulesErr := json.Marshal(manyApps(samples, addRules))
	r.lists["apps"] = apps
	r.listsByPath = map[string][]byte{path.Join("/apis", workload.GroupVersion.String(), "namespaces", workload.Rules, "apps"): rules}
	r.events, err = expiringWatch()
	return r, errors.Join(appsErr, rulesErr, err)
}

// manyApps returns a list of workload.ManyApps changed copies of the samples.
func manyApps(samples *unstructured.UnstructuredList, change func(*unstructured.Unstructured)) *unstructured.UnstructuredList {
	list := &unstructured.UnstructuredList{}
	list.SetGroupVersionKind(samples.GroupVersionKind())
	list.SetResourceVersion("1")
	for i := range workload.ManyApps {
		app := samples.Items[i%len(samples.Items)].DeepCopy()
		app.SetName(fmt.Sprint("app-", i))
		app.SetUID(types.UID(fmt.Sprint("uid-", i)))
		app.SetResourceVersion("1")
		change(app)
		list.Items = append(list.Items, *app)
	}
	return list
}

// addRules makes an App consist mostly of medium strings, like a set of alerting rules.
func addRules(app *unstructured.Unstructured) {
	var rules []any
	for i := range 50 {
		term := fmt.Sprintf("rate(requests_total{app=%q,code=%d}) or ", app.GetName(), i)
		rules = append(rules, strings.Repeat(term, 5)[:170])
	}
	app.SetNamespace(workload.Rules)
	app.Object["rules"] = rules
}

// expiringWatch returns a watch stream that adds a pod, and then forces a relist. The list lacks
// that pod, so its deletion tells the measured program that the relist is over.
func expiringWatch() ([]byte, error) {
	pod, podErr := encodeProtobuf(&corev1.Pod{Namespace: "default", Name: "transient", ResourceVersion: "2"})
	status, statusErr := encodeProtobuf(&apierrors.NewResourceExpired("too old").ErrStatus)

	var events bytes.Buffer
	frames := protobuf.StreamSerializer.NewFrameWriter(&events)
	err := errors.Join(
		podErr,
		statusErr,
		protobuf.StreamSerializer.Encode(&metav1.WatchEvent{Type: "ADDED", Object: runtime.RawExtension{Raw: pod}}, frames),
		protobuf.StreamSerializer.Encode(&metav1.WatchEvent{Type: "ERROR", Object: runtime.RawExtension{Raw: status}}, frames),
	)
	return events.Bytes(), err
}
