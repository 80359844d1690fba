// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package combinations

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/yaml"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// world is the part of the server in which one history plays.
type world struct {
	*testing.T
	home       string
	subject    *policyv1.PodDisruptionBudget // a built-in kind whose status suits keep.Status
	owner      client.Object                 // the subject, or its Namespace
	sets       [2]keep.Children
	names      []string // of the candidates in the history
	reconciles int
}

var worlds atomic.Int32

func newWorld(t *testing.T, h history) *world {
	home := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: fmt.Sprint("rules-", worlds.Add(1))}}
	harness.Must(t, live.Create(t.Context(), home))
	w := &world{T: t, home: home.Name, subject: &policyv1.PodDisruptionBudget{}}
	w.subject.ObjectMeta = metav1.ObjectMeta{Namespace: w.home, Name: "owner", Finalizers: []string{"example.com/children"}}
	harness.Must(t, live.Create(t.Context(), w.subject))
	w.owner = w.subject
	if h.ClusterScoped {
		w.owner = home
	}
	var kinds []client.ObjectList
	seen := map[string]bool{"ConfigMap": true} // so that "stray" is of no kind of the sets
	for _, spec := range h.Specs {
		for _, c := range spec {
			obj := w.object(c.Name)
			if !seen[c.Name] {
				w.names = append(w.names, c.Name)
			}
			if !seen[obj.GetKind()] {
				list := &unstructured.UnstructuredList{}
				list.SetGroupVersionKind(obj.GroupVersionKind().GroupVersion().WithKind(obj.GetKind() + "List"))
				kinds = append(kinds, list)
			}
			seen[c.Name], seen[obj.GetKind()] = true, true
		}
	}
	for i := range w.sets {
		w.sets[i] = keep.Children{FieldOwner: fmt.Sprint("set-", i), Kinds: kinds, KeepGoing: h.KeepGoing, Anywhere: true}
	}
	return w
}

func (w *world) object(name string) *unstructured.Unstructured {
	obj := &unstructured.Unstructured{}
	text := strings.NewReplacer("HOME", w.home, "VALUE", fmt.Sprint("v", w.reconciles)).Replace(candidates[name].yaml)
	harness.Must(w, yaml.Unmarshal([]byte(text), obj))
	return obj
}

// stored returns the candidate on the server, or nil.
func (w *world) stored(name string) *unstructured.Unstructured {
	obj := w.object(name)
	err := live.Get(w.Context(), client.ObjectKeyFromObject(obj), obj)
	if apierrors.IsNotFound(err) || meta.IsNoMatchError(err) {
		return nil
	}
	harness.Must(w, err)
	return obj
}

// reconcile applies both sets, and returns their errors.
func (w *world) reconcile(spec []child) (applyErr error) {
	_, err := keep.Status(w.Context(), live, w.subject, func(ctx context.Context, _ *policyv1.PodDisruptionBudget) (ctrl.Result, error) {
		for i, set := range w.sets {
			stages := make([][]client.Object, 5)
			for _, c := range spec {
				if c.Set == i {
					stages[c.Stage] = append(stages[c.Stage], keep.With(w.object(c.Name), c.Rules...))
				}
			}
			applyErr = errors.Join(applyErr, set.ApplyStages(ctx, live, w.owner, stages...))
		}
		return ctrl.Result{}, nil
	})
	harness.Must(w, err)
	w.finishDeletions()
	w.awaitCRD()
	return applyErr
}

// finishDeletions does the work of the controllers for PVCs and Namespaces.
func (w *world) finishDeletions() {
	namespace := w.stored("namespace")
	ends := namespace != nil && namespace.GetDeletionTimestamp() != nil
	if ends {
		harness.Must(w, client.IgnoreNotFound(live.Delete(w.Context(), w.object("pvc"))))
		harness.Must(w, client.IgnoreNotFound(live.Delete(w.Context(), w.object("password"))))
	}
	if pvc := w.stored("pvc"); pvc != nil && pvc.GetDeletionTimestamp() != nil {
		harness.Must(w, live.Patch(w.Context(), pvc, client.RawPatch(types.MergePatchType, []byte(`{"metadata":{"finalizers":null}}`))))
	}
	if ends {
		delete(namespace.Object, "spec")
		harness.Must(w, live.SubResource("finalize").Update(w.Context(), namespace))
		harness.Must(w, client.IgnoreNotFound(live.Delete(w.Context(), namespace)))
	}
}

// awaitCRD waits until the server has done what a new or deleted CRD calls for.
func (w *world) awaitCRD() {
	harness.Within(w, harness.Timeout, "the CRD is served or gone", func() bool {
		crd, things := w.stored("crd"), &unstructured.UnstructuredList{}
		if crd == nil {
			return true
		}
		things.SetGroupVersionKind(w.object("thing").GroupVersionKind())
		return keep.Ready(crd) == nil && live.List(w.Context(), things) == nil
	})
}

// versions returns the resourceVersions of the candidates that exist.
func (w *world) versions() map[string]string {
	versions := map[string]string{}
	for _, name := range w.names {
		if obj := w.stored(name); obj != nil {
			versions[name] = obj.GetResourceVersion()
		}
	}
	return versions
}
