// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package shards

import (
	"cmp"
	"fmt"
	"math/bits"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/sharding"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
)

// The fields by which the API server can divide objects.
const (
	byNamespace = "object.metadata.namespace"
	byUID       = "object.metadata.uid"
	notDivided  = ""
)

// fieldsOf returns the field by which each listed kind is divided.
func (o *Options) fieldsOf(scheme *runtime.Scheme) (map[schema.GroupKind]string, error) {
	fields := map[schema.GroupKind]string{}
	for _, list := range []struct {
		field   string
		objects []client.Object
	}{{byUID, o.ByUID}, {notDivided, o.Whole}} {
		for _, obj := range list.objects {
			kind, err := apiutil.GVKForObject(obj, scheme)
			if err != nil {
				return nil, err
			}
			if _, twice := fields[kind.GroupKind()]; twice {
				return nil, fmt.Errorf("%s is listed twice in ByUID and Whole", kind.Kind)
			}
			fields[kind.GroupKind()] = list.field
		}
	}
	return fields, nil
}

// divides reports whether the options divide a kind among the shards.
func (r *replica) divides(kind schema.GroupKind, namespaced bool) bool {
	field, listed := r.fields[kind]
	return field == byUID || !listed && namespaced
}

// selectorOf returns which objects of a kind the shard caches, nil for all.
func (p *part) selectorOf(gvk schema.GroupVersionKind, namespaced bool) (sharding.Selector, error) {
	kind := gvk.GroupKind()
	field, listed := p.replica.fields[kind]
	if !listed && !namespaced {
		return nil, fmt.Errorf("%s has no namespaces: list it in ByUID of shards.Options if the operator reconciles it, or in Whole if it only reads it", kind.Kind)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.cached[kind] = layout{namespaced, p.replica.divides(kind, namespaced) && !p.widened[kind]}
	if !p.cached[kind].divided {
		return nil, nil
	}
	return &dividedKind{p.hashes(cmp.Or(field, byNamespace)), p, gvk, field == byUID}, nil
}

// hashes selects the shard's range of hashes of a field.
func (p *part) hashes(field string) sharding.Selector {
	return sharding.NewSelector(sharding.ShardRangeRequirement{Key: field, Start: firstHash(p.number, p.count), End: firstHash(p.number+1, p.count)})
}

// has reports whether a field of an object has a hash of this shard.
func (p *part) has(field string, obj metav1.ObjectMeta) bool {
	in, _ := p.hashes(field).Matches(&metav1.PartialObjectMetadata{ObjectMeta: obj}) // it fails only for other fields
	return in
}

// firstHash returns the first hash of a shard in the format of the API server.
// For shard == count it returns the end of the last shard.
func firstHash(shard, count int) string {
	if shard == count {
		return "0x10000000000000000"
	}
	hash, _ := bits.Div64(uint64(shard), 0, uint64(count)) // shard * 2^64 / count
	return fmt.Sprintf("0x%016x", hash)
}
