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
				withCustomSchema(managedfields.NewDeducedTypeConverter()),
			}
		}
		m.converter = firstOf(m.converters)
	})
	m.mu.Lock()
	defer m.mu.Unlock()
	key := managerKey{k.gvk, subresource, create}
	if fm, ok := m.byKey[key]; ok {
		return fm, nil
	}
	reset := filtersFor(managedfields.NewDefaultFieldManager, k.gvk.GroupVersion(), m.ownedBy(k, subresource, create))
	noDefaults := unstructuredscheme.NewUnstructuredDefaulter() // no other write sets defaults either
	var fm *managedfields.FieldManager
	var err error
	if k.typed {
		s := m.kinds.scheme
		fm, err = managedfields.NewDefaultFieldManager(throughJSON(m.converter, k.gvk), jsonConvertor{s}, noDefaults, s, k.gvk, k.gvk.GroupVersion(), subresource, reset)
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

// ownedFields says which fields a write can set, and therefore own.
type ownedFields int

const (
	allFields ownedFields = iota
	onlyStatus
	allButStatus
)

func (m *fieldManagers) ownedBy(k *kind, subresource string, create bool) ownedFields {
	switch {
	case !k.has(hasStatus), create && !m.statusReset:
		return allFields
	case subresource == statusField:
		return onlyStatus
	}
	return allButStatus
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
