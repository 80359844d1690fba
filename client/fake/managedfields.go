// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fake

import (
	"fmt"
	"reflect"
	"sync"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured/unstructuredscheme"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/managedfields"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/client-go/applyconfigurations"
	"k8s.io/client-go/kubernetes/scheme"
	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"
	"sigs.k8s.io/structured-merge-diff/v6/typed"

	"github.com/wherry-dev/wherry/client"
)

// unknownManager is the field manager of writes that do not set one.
const unknownManager = "unknown"

// maxPending limits how many writes of an object are kept to compute managedFields later.
const maxPending = 32

// pendingWrite is a write that is not yet included in managedFields. Computing them needs the schema of the
// built-in kinds, which takes about 150 ms to parse, once per process. Most tests do not need managedFields, so
// they are computed only on demand.
type pendingWrite struct {
	manager     string
	subresource string
	before      client.Object // nil for a create
	after       client.Object // with the managedFields sent by the caller
}

// fieldManagers computes managedFields.
type fieldManagers struct {
	kinds       *kinds
	statusReset bool // Create clears the status, so it has no owner
	converters  []managedfields.TypeConverter

	once      sync.Once
	converter managedfields.TypeConverter

	mu    sync.Mutex
	byKey map[managerKey]*managedfields.FieldManager // guarded by mu
}

type managerKey struct {
	gvk         schema.GroupVersionKind
	subresource string
	create      bool
}

// builtinScheme has the kinds that client-go has a schema for. The test's scheme may lack them, and client-go's own may be changed.
var builtinScheme = sync.OnceValue(func() *runtime.Scheme {
	s := runtime.NewScheme()
	utilruntime.Must(scheme.AddToScheme(s))
	return s
})

// get returns the field manager for writes to a kind or one of its subresources.
func (m *fieldManagers) get(k *kind, subresource string, create bool) (*managedfields.FieldManager, error) {
	m.once.Do(func() {
		if len(m.converters) == 0 {
			m.converters = []managedfields.TypeConverter{
				applyconfigurations.NewTypeConverter(builtinScheme()),
				customConverter{},
			}
		}
		m.converter = firstConverter(m.converters)
	})
	m.mu.Lock()
	defer m.mu.Unlock()
	key := managerKey{k.gvk, subresource, create}
	if fm, ok := m.byKey[key]; ok {
		return fm, nil
	}
	reset := m.resetFields(k, subresource, create)
	noDefaults := unstructuredscheme.NewUnstructuredDefaulter() // no other write sets defaults either
	var fm *managedfields.FieldManager
	var err error
	if k.typed {
		s := m.kinds.scheme
		fm, err = managedfields.NewDefaultFieldManager(jsonTypeConverter{m.converter}, jsonConvertor{s}, noDefaults, s, k.gvk, k.gvk.GroupVersion(), subresource, reset)
	} else {
		fm, err = managedfields.NewDefaultCRDFieldManager(m.converter, noConversion{}, noDefaults,
			unstructuredscheme.NewUnstructuredCreator(), k.gvk, k.gvk.GroupVersion(), subresource, reset)
	}
	if err != nil {
		return nil, fmt.Errorf("create the field manager of %s: %w", k.gvk, err)
	}
	m.byKey[key] = fm
	return fm, nil
}

// resetFields returns the fields that a write cannot set and therefore does not own.
func (m *fieldManagers) resetFields(k *kind, subresource string, create bool) map[fieldpath.APIVersion]fieldpath.Filter {
	if !k.has(hasStatus) || (create && !m.statusReset) {
		return nil
	}
	version := fieldpath.APIVersion(k.gvk.GroupVersion().String())
	if subresource == statusField {
		return map[fieldpath.APIVersion]fieldpath.Filter{
			version: fieldpath.NewIncludeMatcherFilter(fieldpath.MakePrefixMatcherOrDie(statusField)),
		}
	}
	return map[fieldpath.APIVersion]fieldpath.Filter{
		version: fieldpath.NewExcludeSetFilter(fieldpath.NewSet(fieldpath.MakePathOrDie(statusField))),
	}
}

// applyPending updates the managedFields of r with its pending writes.
func (m *fieldManagers) applyPending(k *kind, r *record) error {
	if len(r.pending) == 0 {
		return nil
	}
	var fields []metav1.ManagedFieldsEntry
	var obj client.Object
	for i, p := range r.pending {
		fm, err := m.get(k, p.subresource, p.before == nil)
		if err != nil {
			return err
		}
		before := p.before
		if before == nil {
			if before, err = m.kinds.newStored(k); err != nil {
				return err
			}
		}
		before = before.DeepCopyObject().(client.Object) // the field manager may change both objects
		after := p.after.DeepCopyObject().(client.Object)
		if i > 0 {
			if reflect.DeepEqual(after.GetManagedFields(), before.GetManagedFields()) {
				after.SetManagedFields(nil) // a patch has copied them from the stored object, where they lack the pending writes
			}
			before.SetManagedFields(fields)
		}
		obj = fm.UpdateNoErrors(before, after, p.manager).(client.Object)
		fields = obj.GetManagedFields()
	}
	settled := r.obj.DeepCopyObject().(client.Object)
	settled.SetManagedFields(fields)
	r.obj, r.pending = settled, nil
	return nil
}

// firstConverter uses the first converter that knows the type.
type firstConverter []managedfields.TypeConverter

func (c firstConverter) ObjectToTyped(obj runtime.Object, opts ...typed.ValidationOptions) (*typed.TypedValue, error) {
	var first error
	for _, converter := range c {
		value, err := converter.ObjectToTyped(obj, opts...)
		if err == nil {
			return value, nil
		}
		if first == nil {
			first = err
		}
	}
	return nil, first
}

func (c firstConverter) TypedToObject(value *typed.TypedValue) (runtime.Object, error) {
	var first error
	for _, converter := range c {
		obj, err := converter.TypedToObject(value)
		if err == nil {
			return obj, nil
		}
		if first == nil {
			first = err
		}
	}
	return nil, first
}

// noConversion is the converter for unstructured objects, which have only one version.
type noConversion struct{}

func (noConversion) Convert(in, out, _ any) error {
	return fmt.Errorf("convert %T to %T: there is only one version", in, out)
}

func (noConversion) ConvertToVersion(in runtime.Object, _ runtime.GroupVersioner) (runtime.Object, error) {
	return in, nil
}

func (noConversion) ConvertFieldLabel(_ schema.GroupVersionKind, label, value string) (string, string, error) {
	return label, value, nil
}
