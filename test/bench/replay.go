// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bytes"
	"cmp"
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
	// podOwners is the number of ReplicaSets, which are all busy in a burst.
	podOwners = 50
)

// replay serves copies of a real server's objects. A real server could not send events as quickly as a cache takes them.
type replay struct {
	lists   map[string][]byte // by resource
	events  []byte
	release chan struct{} // lets the watch of the pods send the events
}

var (
	replayScheme = workload.Scheme()
	protobuf, _  = runtime.SerializerInfoForMediaType(serializer.NewCodecFactory(replayScheme).SupportedMediaTypes(), runtime.ContentTypeProtobuf)
)

func encode(obj runtime.Object) ([]byte, error) {
	kinds, _, err := replayScheme.ObjectKinds(obj)
	if err != nil {
		return nil, err
	}
	obj.GetObjectKind().SetGroupVersionKind(kinds[0])
	return runtime.Encode(protobuf.Serializer, obj)
}

func newReplay(c *cluster) (*replay, error) {
	ctx, cancel := c.limit()
	defer cancel()
	pods, apps, node := &corev1.PodList{}, &workload.AppList{}, newNode()
	err := errors.Join(c.List(ctx, pods), c.List(ctx, apps, client.InNamespace(workload.NewApp(0).Namespace)), c.Create(ctx, node, kubelet, client.DryRunAll))
	if err != nil {
		return nil, err
	}
	version := metav1.ListMeta{ResourceVersion: "1"}
	nodes := &corev1.NodeList{ListMeta: version}
	for i := range replayedNodes {
		node.Name = fmt.Sprint("node-", i)
		nodes.Items = append(nodes.Items, *node)
	}
	pods = &corev1.PodList{ListMeta: version, Items: copiesOf(pods.Items)}
	large := corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: workload.Large}, Data: map[string]string{"text": strings.Repeat("0123456789", 20_000)}}
	r := &replay{lists: map[string][]byte{}, release: make(chan struct{})}
	for name, list := range map[string]runtime.Object{
		"pods": pods, "nodes": nodes, "replicasets": &appsv1.ReplicaSetList{ListMeta: version},
		"configmaps": &corev1.ConfigMapList{ListMeta: version, Items: []corev1.ConfigMap{large}},
	} {
		if r.lists[name], err = encode(list); err != nil {
			return nil, err
		}
	}
	apps.SetGroupVersionKind(workload.GroupVersion.WithKind("AppList"))
	if r.lists["apps"], err = json.Marshal(apps); err != nil {
		return nil, err
	}
	r.events, err = burstOf(pods.Items)
	return r, err
}

// copiesOf returns replayedPods pods like the given ones.
func copiesOf(pods []corev1.Pod) (copies []corev1.Pod) {
	for i := range replayedPods {
		pod := pods[i%len(pods)].DeepCopy()
		pod.Namespace, pod.Name, pod.UID, pod.ResourceVersion = "default", fmt.Sprint("pod-", i), types.UID(fmt.Sprint("uid-", i)), "1"
		pod.Labels[workload.Group], pod.OwnerReferences[0].Name = fmt.Sprint(i/10), fmt.Sprint("set-", i%podOwners)
		copies = append(copies, *pod)
	}
	return copies
}

// burstOf returns a watch in which the status of one pod after the other changes.
func burstOf(pods []corev1.Pod) ([]byte, error) {
	var events bytes.Buffer
	frames := protobuf.StreamSerializer.NewFrameWriter(&events)
	for i := range workload.Burst {
		pod := pods[i%len(pods)].DeepCopy()
		pod.ResourceVersion, pod.Status.Message = fmt.Sprint(i+2), fmt.Sprint("change ", i)
		if i == workload.Burst-1 {
			pod.OwnerReferences[0].Name = workload.LastOwner
		}
		raw, err := encode(pod)
		if err := cmp.Or(err, protobuf.StreamSerializer.Encode(&metav1.WatchEvent{Type: "MODIFIED", Object: runtime.RawExtension{Raw: raw}}, frames)); err != nil {
			return nil, err
		}
	}
	return events.Bytes(), nil
}

// newNode returns a Node with as many images as a kubelet reports.
func newNode() *corev1.Node {
	node := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "node", Labels: map[string]string{
		corev1.LabelOSStable: "linux", corev1.LabelArchStable: "amd64", corev1.LabelTopologyZone: "a", corev1.LabelInstanceTypeStable: "large",
	}}}
	node.Status.Capacity = corev1.ResourceList{"cpu": resource.MustParse("8"), "memory": resource.MustParse("32Gi"), "pods": resource.MustParse("110")}
	for _, t := range []corev1.NodeConditionType{corev1.NodeMemoryPressure, corev1.NodeDiskPressure, corev1.NodePIDPressure, corev1.NodeReady} {
		node.Status.Conditions = append(node.Status.Conditions, corev1.NodeCondition{Type: t, Status: corev1.ConditionFalse, Reason: "Kubelet", LastHeartbeatTime: metav1.Now()})
	}
	for i := range 50 {
		name := fmt.Sprint("images.example.com/team/service-", i)
		node.Status.Images = append(node.Status.Images, corev1.ContainerImage{Names: []string{fmt.Sprintf("%s@sha256:%064d", name, i), name + ":1.0"}, SizeBytes: 1e8})
	}
	return node
}

// ServeHTTP answers lists and watches. If it cannot write, the program has ended, and its row reports why.
func (r *replay) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	name, query, contentType := path.Base(req.URL.Path), req.URL.Query(), runtime.ContentTypeProtobuf
	if name == "apps" {
		contentType = runtime.ContentTypeJSON
	}
	w.Header().Set("Content-Type", contentType)
	var release <-chan struct{}
	switch {
	case req.URL.Path == workload.BurstPath:
		select {
		case r.release <- struct{}{}:
		case <-req.Context().Done():
		}
		return
	case query.Has("sendInitialEvents"):
		http.Error(w, "lists are not streamed", http.StatusUnprocessableEntity)
		return
	case !query.Has("watch"):
		_, _ = w.Write(r.lists[name])
		return
	case name == "pods":
		release = r.release
	}
	for {
		_ = http.NewResponseController(w).Flush()
		select {
		case <-release:
			_, _ = w.Write(r.events)
		case <-req.Context().Done():
			return
		}
	}
}
