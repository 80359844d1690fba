// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"encoding/json"
	"errors"
	"path"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/test/bench/internal/workload"
)

// newHardReplay returns the fake API server for hardTable. It is like newReplay, but serves many
// large ConfigMaps, pods spread across nodes, and Apps in many namespaces.
func newHardReplay(c *cluster) (*replay, error) {
	r, err := newReplay(c)
	if err != nil {
		return nil, err
	}

	ctx, cancel := c.stepContext()
	defer cancel()
	realPods, realApps := &corev1.PodList{}, &workload.AppList{}
	if err := errors.Join(c.List(ctx, realPods), c.List(ctx, realApps)); err != nil {
		return nil, err
	}

	return r, errors.Join(r.setDashboards(), r.setPodsOnNodes(realPods.Items), r.setTenants(realApps.Items))
}

// newMarkedReplay returns the fake API server for fieldAndLabelTable, which serves only pods. Many
// of them are on node 0, and many carry the workload.Marked label, but only a few do both.
func newMarkedReplay(c *cluster) (*replay, error) {
	const podsOnNode, markedPods = 2700, 1500
	const firstMarked = podsOnNode - workload.MarkedOnNode

	ctx, cancel := c.stepContext()
	defer cancel()
	realPods := &corev1.PodList{}
	if err := c.List(ctx, realPods); err != nil {
		return nil, err
	}

	pods := copiesOf(realPods.Items)
	for i := range podsOnNode {
		pods[i].Spec.NodeName = workload.NodeName(0) // the samples are on other nodes
	}
	for i := range markedPods {
		pods[firstMarked+i].Labels[workload.Marked] = "true"
	}

	list, err := encodeProtobuf(&corev1.PodList{ListMeta: metav1.ListMeta{ResourceVersion: "1"}, Items: pods})
	return &replay{lists: map[string][]byte{"pods": list}}, err
}

// setDashboards replaces the served ConfigMaps with many large ones.
func (r *replay) setDashboards() (err error) {
	list := &corev1.ConfigMapList{ListMeta: metav1.ListMeta{ResourceVersion: "1"}}
	for i := range workload.Dashboards {
		list.Items = append(list.Items, *workload.NewDashboard(i))
	}

	r.lists["configmaps"], err = encodeProtobuf(list)
	return err
}

// setPodsOnNodes replaces the served pods and their events. The new pods are copies of samples,
// spread evenly across nodes. The first pod on each node is pending, and the others are running.
func (r *replay) setPodsOnNodes(samples []corev1.Pod) (err error) {
	pods := copiesOf(samples)
	for i := range pods {
		pods[i].Spec.NodeName = workload.NodeName(i / workload.PodsPerNode)
		if i%workload.PodsPerNode == 0 {
			pods[i].Status.Phase = corev1.PodPending
		}
	}

	list := &corev1.PodList{ListMeta: metav1.ListMeta{ResourceVersion: "1"}, Items: pods}
	if r.lists["pods"], err = encodeProtobuf(list); err != nil {
		return err
	}
	r.events, err = burstOf(pods)
	return err
}

// setTenants gives each tenant's namespace its own list of Apps, which are copies of the samples.
func (r *replay) setTenants(samples []workload.App) (err error) {
	r.listsByPath = map[string][]byte{}
	for tenant := range workload.Tenants {
		namespace := workload.TenantName(tenant)
		list := &workload.AppList{ListMeta: metav1.ListMeta{ResourceVersion: "1"}}
		list.SetGroupVersionKind(workload.GroupVersion.WithKind("AppList"))
		for i := range workload.AppsPerTenant {
			app := samples[i%len(samples)]
			app.Namespace, app.Name = namespace, workload.NewApp(i).Name
			list.Items = append(list.Items, app)
		}

		listPath := path.Join("/apis", workload.GroupVersion.String(), "namespaces", namespace, "apps")
		if r.listsByPath[listPath], err = json.Marshal(list); err != nil {
			return err
		}
	}
	return nil
}
