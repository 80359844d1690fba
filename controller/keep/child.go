// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep

import (
	"encoding/base64"
	"errors"
	"fmt"
	"reflect"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/controller/controllerutil"
)

// child is a desired object that has passed all checks that need no server.
type child struct {
	identity
	object client.Object              // the caller's; only the server's answer changes it
	intent *unstructured.Unstructured // what is applied
}

func (s *set) newChild(obj client.Object) (*child, error) {
	if apiutil.IsNil(obj) {
		return nil, errors.New("apply children: a child is nil: leave it out of the arguments")
	}
	kind, err := s.client.GroupVersionKindFor(obj)
	if err != nil {
		return nil, fmt.Errorf("child %q: %w", obj.GetName(), err)
	}
	ch := &child{identity: identity{kind.GroupKind(), client.ObjectKeyFromObject(obj)}, object: obj}
	// If the scope is unknown, the first request says why. A fake client may not know it at all.
	if namespaced, err := s.client.IsObjectNamespaced(obj); err == nil && !namespaced {
		ch.key.Namespace = ""
	} else if err == nil && ch.key.Namespace == "" {
		return nil, fmt.Errorf("%s has no namespace: set one", ch.identity)
	}
	if err = s.check(ch); err == nil {
		ch.intent, err = s.intentOf(ch, kind)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", ch.identity, err)
	}
	return ch, nil
}

// check returns why an object cannot be in the set.
func (s *set) check(ch *child) error {
	switch namespace := s.owner.GetNamespace(); {
	case ch.key.Name == "":
		return errors.New("the child has no name: set one, because an apply cannot use generateName")
	case !s.hasKind(ch.kind):
		return errors.New("the kind would never be pruned: add an empty list of it to Children.Kinds")
	case ch.object.GetResourceVersion() != "" || ch.object.GetUID() != "":
		return errors.New("the object was read or applied before, so it has the fields of others: build a new one for each call")
	case namespace != "" && ch.key.Namespace != namespace:
		return fmt.Errorf("an owner in namespace %q can own only objects in that namespace: put the child there, "+
			"or write it with the client and delete it in keep.Finalizer", namespace)
	}
	return nil
}

// intentOf returns what the program has set in a child, with the set's label and controller reference.
func (s *set) intentOf(ch *child, kind schema.GroupVersionKind) (*unstructured.Unstructured, error) {
	content, err := treeOf(ch.object)
	if err != nil {
		return nil, err
	}
	if apiutil.FormOf(ch.object) == apiutil.Unstructured {
		dropNulls(content)
	} else {
		dropUnset(reflect.ValueOf(ch.object), content)
	}
	delete(content, "status")
	if ch.kind == (schema.GroupKind{Kind: "Secret"}) {
		if err := moveStringData(content); err != nil {
			return nil, err
		}
	}
	intent := &unstructured.Unstructured{Object: content}
	intent.SetGroupVersionKind(kind)
	intent.SetNamespace(ch.key.Namespace)
	if err := unstructured.SetNestedField(content, s.label, "metadata", "labels", setLabel); err != nil {
		return nil, err
	}
	return intent, controllerutil.SetControllerReference(s.owner, intent, s.client.Scheme())
}

// moveStringData does with a Secret's stringData what the server would do. Applied as it is, the field would own nothing
// in data, so a dropped key would stay.
func moveStringData(secret tree) error {
	texts, _ := secret["stringData"].(tree)
	for key, value := range texts {
		text, ok := value.(string)
		if !ok {
			return fmt.Errorf("the value of %q in stringData is not a string", key)
		}
		if err := unstructured.SetNestedField(secret, base64.StdEncoding.EncodeToString([]byte(text)), "data", key); err != nil {
			return err
		}
	}
	if texts != nil {
		delete(secret, "stringData")
	}
	return nil
}
