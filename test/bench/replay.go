// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"path"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/test/bench/internal/workload"
)

const (
	replayedPods, replayedNodes = 5000, 500
	// podOwners is the number of ReplicaSets that own the pods. A burst has events for all of them.
	podOwners = 50
)

// A replay is a fake API server that serves pre-encoded copies of a real server's objects. On
// request, it sends a burst of watch events all at once. A real server won't do for measuring the
// cost of events, because it cannot send them as fast as a cache consumes them.
type replay struct {
	lists       map[string][]byte // by resource
	listsByPath map[string][]byte // for single namespaces; these take precedence
	listsInJSON map[string][]byte // by resource, for clients that do not ask for protobuf
	changing    string            // the resource that has events
	events      []byte            // the burst of its events
	release     chan struct{}     // lets its watch send the events
}

var (
	mediaTypes  = serializer.NewCodecFactory(benchScheme).SupportedMediaTypes()
	protobuf, _ = runtime.SerializerInfoForMediaType(mediaTypes, runtime.ContentTypeProtobuf)
)

// encodeProtobuf sets the kind of obj, and encodes it as the API server would.
func encodeProtobuf(obj runtime.Object) ([]byte, error) {
	kinds, _, err := benchScheme.ObjectKinds(obj)
	if err != nil {
		return nil, err
	}
	obj.GetObjectKind().SetGroupVersionKind(kinds[0])
	return runtime.Encode(protobuf.Serializer, obj)
}

// newReplay reads sample objects from the cluster, and encodes all responses in advance.
func newReplay(c *cluster) (*replay, error) {
	ctx, cancel := c.stepContext()
	defer cancel()
	realPods, apps, node := &corev1.PodList{}, &workload.AppList{}, newNode()
	err := errors.Join(
		c.List(ctx, realPods),
		c.List(ctx, apps, client.InNamespace(workload.NewApp(0).Namespace)),
		c.Create(ctx, node, kubelet, client.DryRunAll), // fills in defaults and managedFields
	)
	if err != nil {
		return nil, err
	}
	pods := copiesOf(realPods.Items)

	r := &replay{lists: map[string][]byte{}, changing: "pods", release: make(chan struct{})}
	for name, list := range builtInLists(pods, *node) {
		if r.lists[name], err = encodeProtobuf(list); err != nil {
			return nil, err
		}
	}
	// Custom resources have no protobuf encoding.
	apps.SetGroupVersionKind(workload.GroupVersion.WithKind("AppList"))
	if r.lists["apps"], err = json.Marshal(apps); err != nil {
		return nil, err
	}
	r.events, err = burstOf(pods)
	return r, err
}

// builtInLists returns the list of each built-in resource, with replayedNodes copies of node.
func builtInLists(pods []corev1.Pod, node corev1.Node) map[string]runtime.Object {
	var nodes []corev1.Node
	for i := range replayedNodes {
		node.Name = fmt.Sprint("node-", i)
		nodes = append(nodes, node)
	}
	large := corev1.ConfigMap{
		ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: workload.Large},
		Data:       map[string]string{"text": strings.Repeat("0123456789", 20_000)}, // 200 kB
	}

	version := metav1.ListMeta{ResourceVersion: "1"}
	return map[string]runtime.Object{
		"pods":        &corev1.PodList{ListMeta: version, Items: pods},
		"nodes":       &corev1.NodeList{ListMeta: version, Items: nodes},
		"replicasets": &appsv1.ReplicaSetList{ListMeta: version},
		"configmaps":  &corev1.ConfigMapList{ListMeta: version, Items: []corev1.ConfigMap{large}},
	}
}

// copiesOf returns replayedPods pods modelled on the given ones.
func copiesOf(pods []corev1.Pod) (copies []corev1.Pod) {
	for i := range replayedPods {
		pod := pods[i%len(pods)].DeepCopy()
		pod.Namespace = "default"
		pod.Name = fmt.Sprint("pod-", i)
		pod.UID = types.UID(fmt.Sprint("uid-", i))
		pod.ResourceVersion = "1"
		pod.Labels[workload.Group] = fmt.Sprint(i / 10) // ten pods in each group
		pod.OwnerReferences[0].Name = fmt.Sprint("set-", i%podOwners)
		copies = append(copies, *pod)
	}
	return copies
}

// burstOf returns a watch stream that changes the status of each pod in turn. The last event gives
// its pod the owner workload.LastOwner, which tells the measured program that the burst is over.
func burstOf(pods []corev1.Pod) ([]byte, error) {
	var events bytes.Buffer
	frames := protobuf.StreamSerializer.NewFrameWriter(&events)
	for i := range workload.Burst {
		pod := pods[i%len(pods)].DeepCopy()
		pod.ResourceVersion = fmt.Sprint(i + 2) // the list has version 1
		pod.Status.Message = fmt.Sprint("change ", i)
		if i == workload.Burst-1 {
			pod.OwnerReferences[0].Name = workload.LastOwner
		}

		raw, err := encodeProtobuf(pod)
		if err != nil {
			return nil, err
		}
		event := &metav1.WatchEvent{Type: "MODIFIED", Object: runtime.RawExtension{Raw: raw}}
		if err := protobuf.StreamSerializer.Encode(event, frames); err != nil {
			return nil, err
		}
	}
	return events.Bytes(), nil
}

// newNode returns a Node with as many images as a kubelet reports.
func newNode() *corev1.Node {
	node := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "node", Labels: map[string]string{
		corev1.LabelOSStable:           "linux",
		corev1.LabelArchStable:         "amd64",
		corev1.LabelTopologyZone:       "a",
		corev1.LabelInstanceTypeStable: "large",
	}}}
	node.Status.Capacity = corev1.ResourceList{
		"cpu":    resource.MustParse("8"),
		"memory": resource.MustParse("32Gi"),
		"pods":   resource.MustParse("110"),
	}

	conditionTypes := []corev1.NodeConditionType{
		corev1.NodeMemoryPressure,
		corev1.NodeDiskPressure,
		corev1.NodePIDPressure,
		corev1.NodeReady,
	}
	for _, conditionType := range conditionTypes {
		node.Status.Conditions = append(node.Status.Conditions, corev1.NodeCondition{
			Type:              conditionType,
			Status:            corev1.ConditionFalse,
			Reason:            "Kubelet",
			LastHeartbeatTime: metav1.Now(),
		})
	}

	for i := range 50 {
		name := fmt.Sprint("images.example.com/team/service-", i)
		node.Status.Images = append(node.Status.Images, corev1.ContainerImage{
			Names:     []string{fmt.Sprintf("%s@sha256:%064d", name, i), name + ":1.0"},
			SizeBytes: 1e8,
		})
	}
	return node
}

// ServeHTTP answers lists, watches and the request that starts a burst. It ignores write errors,
// because they only mean that the measured program has exited, which is reported elsewhere.
func (r *replay) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	name, query := path.Base(req.URL.Path), req.URL.Query()
	list, contentType := r.listFor(req)
	w.Header().Set("Content-Type", contentType)

	switch {
	case req.URL.Path == workload.BurstPath:
		select {
		case r.release <- struct{}{}:
		case <-req.Context().Done():
		}
	case query.Has("sendInitialEvents"):
		http.Error(w, "lists are not streamed", http.StatusUnprocessableEntity)
	case !query.Has("watch"):
		_, _ = w.Write(list)
	case name == r.changing:
		serveWatch(w, req, r.release, r.events)
	default:
		serveWatch(w, req, nil, nil) // the other kinds never change
	}
}

// listFor returns the list that req asks for, and the content type for that list and its watch.
func (r *replay) listFor(req *http.Request) (list []byte, contentType string) {
	name := path.Base(req.URL.Path)
	wantsProtobuf := strings.HasPrefix(req.Header.Get("Accept"), runtime.ContentTypeProtobuf)

	switch {
	case name == "apps":
		return r.listAt(req.URL.Path), runtime.ContentTypeJSON
	case r.listsInJSON[name] != nil && !wantsProtobuf:
		return r.listsInJSON[name], runtime.ContentTypeJSON
	default:
		return r.listAt(req.URL.Path), runtime.ContentTypeProtobuf
	}
}

// listAt returns the encoded list for the path of a request.
func (r *replay) listAt(requestPath string) []byte {
	if list, found := r.listsByPath[requestPath]; found {
		return list
	}
	return r.lists[path.Base(requestPath)]
}

// serveWatch keeps a watch open, and sends the events whenever they are released.
func serveWatch(w http.ResponseWriter, req *http.Request, release <-chan struct{}, events []byte) {
	for {
		_ = http.NewResponseController(w).Flush()
		select {
		case <-release:
			_, _ = w.Write(events)
		case <-req.Context().Done():
			return
		}
	}
}
