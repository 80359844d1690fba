// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package histories

import (
	"context"
	"fmt"
	"maps"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
)

type object = *unstructured.Unstructured

// lab has one child at a time. Its namespace is the owner, so that the child may be cluster-scoped too.
type lab struct {
	client.Client
	ctx       context.Context
	owner     *corev1.Namespace
	creations map[string]object
	refusal   error // the last of a patch, which Replace does not return
}

func newLab(ctx context.Context) *lab {
	l := &lab{Client: live, ctx: ctx, owner: &corev1.Namespace{}, creations: map[string]object{}}
	l.owner.GenerateName = "history-"
	check(l.Create(ctx, l.owner))
	return l
}

func (l *lab) Patch(ctx context.Context, obj client.Object, patch client.Patch, options ...client.PatchOption) error {
	err := l.Client.Patch(ctx, obj, patch, options...)
	if apierrors.IsInvalid(err) {
		l.refusal = err
	}
	return err
}

// child returns content as the operator has it.
func (l *lab) child(h history, content any) client.Object {
	var obj client.Object = &unstructured.Unstructured{}
	if h.typed {
		obj = must(l.Scheme().New(h.GroupVersionKind)).(client.Object)
	}
	convert(content, obj).SetName("child")
	obj.SetNamespace(l.owner.Name)
	return obj
}

// sent returns the JSON of the child, so that the server's answer does not pass through a Go type.
func (l *lab) sent(h history, content any) object {
	return convert(l.child(h, content), &unstructured.Unstructured{})
}

func unless(err error, obj object) object {
	if err != nil {
		return nil
	}
	return obj
}

// created returns what Create would make of an object, or nil if it is refused.
func (l *lab) created(h history, p picks) object {
	obj := l.sent(h, h.manifest(p))
	key := text(obj)
	if _, known := l.creations[key]; !known {
		l.creations[key] = unless(l.Create(l.ctx, obj, client.DryRunAll), obj)
	}
	return l.creations[key]
}

// write creates the child, or updates the fields in which from and to differ. It returns nil if that is refused.
func (l *lab) write(h history, stored object, from, to picks, how string) object {
	who, c := client.FieldOwner(map[bool]string{false: "operator", true: "person"}[how == "edit"]), l.Client
	if how == "dry run" {
		c = client.NewDryRunClient(c)
	}
	if stored == nil {
		obj := l.sent(h, h.manifest(to))
		obj.SetOwnerReferences([]metav1.OwnerReference{*metav1.NewControllerRef(l.owner, corev1.SchemeGroupVersion.WithKind("Namespace"))})
		return unless(c.Create(l.ctx, obj, who), obj)
	}
	content := any(stored.DeepCopy().Object)
	for _, path := range sorted(h.fields) {
		if path != "spec" && from[path] != to[path] {
			content = put(content, strings.Split(path, "."), h.fields[path][to[path]])
		}
	}
	obj := l.sent(h, content)
	obj.SetLabels(withWherrys(obj.GetLabels(), stored.GetLabels()))
	obj.SetAnnotations(withWherrys(obj.GetAnnotations(), stored.GetAnnotations()))
	return unless(c.Update(l.ctx, obj, who), obj)
}

// overwritten returns what an Update with the whole desired object would give, or nil.
func (l *lab) overwritten(h history, p picks) object {
	obj, stored := l.sent(h, h.manifest(p)), l.stored(h)
	obj.SetResourceVersion(stored.GetResourceVersion())
	obj.SetFinalizers(stored.GetFinalizers())
	return unless(l.Update(l.ctx, obj, client.DryRunAll), obj)
}

func withWherrys(ours, stored map[string]string) map[string]string {
	all := map[string]string{}
	maps.Copy(all, stored)
	maps.DeleteFunc(all, func(key, _ string) bool { return !strings.HasPrefix(key, "wherry.dev/") })
	maps.Copy(all, ours)
	return all
}

func (l *lab) apply(h history, p picks) error {
	list := &unstructured.UnstructuredList{}
	list.SetGroupVersionKind(h.GroupVersion().WithKind(h.Kind + "List"))
	child := l.child(h, h.manifest(p))
	if h.replace {
		child = keep.With(child, keep.Replace)
	}
	err := keep.Children{FieldOwner: "operator", Kinds: []client.ObjectList{list}}.Apply(l.ctx, l, l.owner, child)
	if _, reason, _ := keep.StateOf(err); reason == "ChildDeleting" {
		l.remove(h) // as the garbage collector would
		return l.apply(h, p)
	}
	return err
}

// writes reports whether a further Apply writes or fails, and what it changes. The times in managedFields have whole seconds, which
// would hide most writes, so they are set back first.
func (l *lab) writes(h history, p picks) (bool, string) {
	before := l.stored(h)
	entries := before.GetManagedFields()
	for i := range entries {
		entries[i].Time = new(metav1.Unix(1e9, 0))
	}
	check(l.Patch(l.ctx, before, client.RawPatch(types.MergePatchType, []byte(text(tree{"metadata": tree{"managedFields": entries}})))))
	if err := l.apply(h, p); err != nil {
		return true, gist(err)
	}
	after := l.stored(h)
	changes := sorted(differences(h, before, after, nil))
	if after.GetGeneration() != before.GetGeneration() {
		changes = append(changes, "generation")
	}
	return after.GetResourceVersion() != before.GetResourceVersion(), fmt.Sprint(changes)
}

func (l *lab) stored(h history) object {
	obj := l.sent(h, h.manifest(nil))
	err := l.Get(l.ctx, client.ObjectKeyFromObject(obj), obj)
	check(client.IgnoreNotFound(err))
	return unless(err, obj)
}

func (l *lab) remove(h history) {
	obj := l.sent(h, h.manifest(nil))
	check(client.IgnoreNotFound(l.Delete(l.ctx, obj, client.PropagationPolicy(metav1.DeletePropagationBackground))))
	check(client.IgnoreNotFound(l.Patch(l.ctx, obj, client.RawPatch(types.MergePatchType, []byte(`{"metadata":{"finalizers":null}}`)))))
}
