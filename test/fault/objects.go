// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"
)

// objects reads the state of an API server.
type objects struct {
	client    dynamic.Interface
	resources map[string]schema.GroupVersionResource // all that can be listed, by names such as "deployments.apps"
}

func newObjects(config *rest.Config) (*objects, error) {
	config = rest.CopyConfig(config)
	config.WarningHandler = rest.NoWarnings{} // old resources are read like all others
	d, err := discovery.NewDiscoveryClientForConfig(config)
	if err != nil {
		return nil, err
	}
	lists, err := d.ServerPreferredResources()
	if err != nil {
		return nil, err
	}
	o := &objects{resources: map[string]schema.GroupVersionResource{}}
	for _, list := range lists {
		gv, err := schema.ParseGroupVersion(list.GroupVersion)
		if err != nil {
			return nil, err
		}
		for _, r := range list.APIResources {
			gvr := gv.WithResource(r.Name)
			if name := gvr.GroupResource().String(); slices.Contains(r.Verbs, "list") && slices.Contains(r.Verbs, "watch") && !isIgnored(name) {
				o.resources[name] = gvr
			}
		}
	}
	o.client, err = dynamic.NewForConfig(config)
	return o, err
}

// all returns the names of all resources.
func (o *objects) all() []string { return slices.Sorted(maps.Keys(o.resources)) }

// deleteLeases deletes the leases in these namespaces, as if they had expired.
func (o *objects) deleteLeases(ctx context.Context, namespaces map[string]bool) error {
	var errs []error
	for ns := range namespaces {
		leases := schema.GroupVersionResource{Group: "coordination.k8s.io", Version: "v1", Resource: "leases"}
		errs = append(errs, o.client.Resource(leases).Namespace(ns).DeleteCollection(ctx, metav1.DeleteOptions{}, metav1.ListOptions{}))
	}
	return errors.Join(errs...)
}

// touch gives an object a new version and changes nothing that a controller looks at.
func (o *objects) touch(ctx context.Context, about target) error {
	resource := o.resources[about.resource]
	patch := fmt.Appendf(nil, `[{"op":"add","path":"/metadata/managedFields/-","value":{"manager":"someone-else","operation":"Update",`+
		`"apiVersion":%q,"fieldsType":"FieldsV1","fieldsV1":{"f:metadata":{"f:annotations":{"f:fault.test/conflict":{}}}}}}]`, resource.GroupVersion())
	_, err := o.client.Resource(resource).Namespace(about.namespace).Patch(ctx, about.name, types.JSONPatchType, patch, metav1.PatchOptions{})
	return err
}

// listing has objects by resource.
type listing map[string][]unstructured.Unstructured

// read returns the objects of some resources.
func (o *objects) read(ctx context.Context, resources []string) (listing, error) {
	found := listing{}
	for _, name := range resources {
		list, err := o.client.Resource(o.resources[name]).List(ctx, metav1.ListOptions{})
		if err != nil {
			return nil, fmt.Errorf("list %s: %w", name, err)
		}
		found[name] = list.Items
	}
	return found, nil
}

func (l listing) all() iter.Seq2[string, *unstructured.Unstructured] {
	return func(yield func(string, *unstructured.Unstructured) bool) {
		for resource, items := range l {
			for i := range items {
				if !yield(resource, &items[i]) {
					return
				}
			}
		}
	}
}

func (l listing) only(resources []string) listing {
	part := listing{}
	for _, name := range resources {
		part[name] = l[name]
	}
	return part
}

// unfinished reports whether the server's controllers seem to have work left: garbage, and in a cluster workloads that are not ready.
func (l listing) unfinished(cluster bool) bool {
	exists := map[types.UID]bool{}
	for _, object := range l.all() {
		exists[object.GetUID()] = true
	}
	for resource, object := range l.all() {
		orphan := slices.ContainsFunc(object.GetOwnerReferences(), func(r metav1.OwnerReference) bool { return !exists[r.UID] })
		if orphan || object.GetDeletionTimestamp() != nil || cluster && isUnderWay(resource, object) {
			return true
		}
	}
	return false
}

func isUnderWay(resource string, object *unstructured.Unstructured) bool {
	spec, _ := object.Object["spec"].(map[string]any)
	status, _ := object.Object["status"].(map[string]any)
	switch resource {
	case "jobs.batch":
		return status["completionTime"] == nil
	case "deployments.apps", "statefulsets.apps":
		want := spec["replicas"]
		return status["replicas"] != want || status["availableReplicas"] != want || status["updatedReplicas"] != want
	case "pods", "persistentvolumeclaims":
		return status["phase"] == "Pending"
	}
	return false
}
