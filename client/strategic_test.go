// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package client

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"sort"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	authorizationv1 "k8s.io/api/authorization/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	policyv1 "k8s.io/api/policy/v1"
	apiresource "k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/apimachinery/pkg/util/strategicpatch"
)

// unusualObject has fields that occur in no built-in kind.
type unusualObject struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata"`
	Outer             `json:",inline"`
	Spec              string                    `json:"spec"`
	Lists             [][]string                `json:"lists" patchStrategy:"merge"`
	Objects           []unusualObject           `json:"objects" patchStrategy:"merge"`
	ByKind            []metav1.TypeMeta         `json:"byKind" patchStrategy:"merge" patchMergeKey:"kind"`
	Raw               []runtime.RawExtension    `json:"raw" patchStrategy:"merge" patchMergeKey:"id"`
	Deep              map[string]map[string]int `json:"deep"`
}

type Outer struct {
	Inner *Outer         `json:"inner"`
	Spec  map[string]int `json:"spec"` // hidden
	Ports *[]corev1.Lifecycle
}

func (o *unusualObject) DeepCopyObject() runtime.Object { return o }

func TestStrategicDiff(t *testing.T) {
	const container, order = `{"name":"a","image":"i"}`, `"$setElementOrder/containers":[{"name":"a"},{"name":"b"}]`
	for name, test := range map[string]struct {
		obj                  Object
		before, after, patch string
	}{
		"nothing": {&corev1.Pod{}, `{"spec":{"containers":[{"name":"a"}]}}`, `{"spec":{"containers":[{"name":"a"}]}}`, `{}`},
		"changed, gone and new fields": {&corev1.ConfigMap{}, `{"data":{"a":"1","b":"2"}}`, `{"data":{"a":"3","c":"4"}}`,
			`{"data":{"b":null,"a":"3","c":"4"}}`},
		"number or text": {&corev1.Service{}, `{"spec":{"ports":[{"port":1,"targetPort":2}]}}`, `{"spec":{"ports":[{"port":1,"targetPort":"x"}]}}`,
			`{"spec":{"ports":[{"port":1,"targetPort":"x"}],"$setElementOrder/ports":[{"port":1}]}}`},
		"element of a list": {&corev1.Pod{}, `{"spec":{"containers":[` + container + `,{"name":"b"}]}}`, `{"spec":{"containers":[{"name":"a","image":"j"},{"name":"b"}]}}`,
			`{"spec":{"containers":[{"name":"a","image":"j"}],` + order + `}}`},
		"element gone":      {&corev1.Pod{}, `{"spec":{"containers":[{"name":"a"},{"name":"c"},{"name":"b"}]}}`, `{"spec":{"containers":[{"name":"a"},{"name":"b"}]}}`, `{"spec":{"containers":[{"name":"c","$patch":"delete"}],` + order + `}}`},
		"element new":       {&corev1.Pod{}, `{"spec":{"containers":[{"name":"b"}]}}`, `{"spec":{"containers":[` + container + `,{"name":"b"}]}}`, `{"spec":{"containers":[` + container + `],` + order + `}}`},
		"elements in order": {&corev1.Pod{}, `{"spec":{"containers":[{"name":"b"},{"name":"a"}]}}`, `{"spec":{"containers":[{"name":"a"},{"name":"b"}]}}`, `{"spec":{` + order + `}}`},
		"no element left":   {&corev1.Pod{}, `{"spec":{"containers":[{"name":"a"}]}}`, `{"spec":{"containers":[]}}`, `{"spec":{"containers":[{"name":"a","$patch":"delete"}]}}`},
		"first element":     {&corev1.Pod{}, `{"spec":{"containers":[]}}`, `{"spec":{"containers":[{"name":"a"}]}}`, `{"spec":{"containers":[{"name":"a"}]}}`},
		"null for a list":   {&corev1.Pod{}, `{"spec":{"containers":[{"name":"a"}]}}`, `{"spec":{"containers":null}}`, `{"spec":{"containers":null}}`},
		"list of no strategy": {&corev1.Pod{}, `{"spec":{"containers":[{"name":"a","args":["1","2"]}]}}`, `{"spec":{"containers":[{"name":"a","args":["1"]}]}}`,
			`{"spec":{"containers":[{"name":"a","args":["1"]}],"$setElementOrder/containers":[{"name":"a"}]}}`},
		"set": {&corev1.Pod{}, `{"metadata":{"finalizers":["c","a"]}}`, `{"metadata":{"finalizers":["b","a"]}}`,
			`{"metadata":{"finalizers":["b"],"$deleteFromPrimitiveList/finalizers":["c"],"$setElementOrder/finalizers":["b","a"]}}`},
		"set in order":     {&corev1.Pod{}, `{"metadata":{"finalizers":["b","a"]}}`, `{"metadata":{"finalizers":["a","b"]}}`, `{"metadata":{"$setElementOrder/finalizers":["a","b"]}}`},
		"set out of order": {&corev1.Pod{}, `{"metadata":{"name":"x","finalizers":["b","a"]}}`, `{"metadata":{"name":"y","finalizers":["b","a"]}}`, `{"metadata":{"name":"y"}}`},
		"set with a value twice": {&corev1.Pod{}, `{"metadata":{"finalizers":["a","a","b","b"]}}`, `{"metadata":{"finalizers":["a","c","c"]}}`,
			`{"metadata":{"finalizers":["c"],"$deleteFromPrimitiveList/finalizers":["b"],"$setElementOrder/finalizers":["a","c"]}}`},
		"metadata alone": {&metav1.PartialObjectMetadata{}, `{"metadata":{"ownerReferences":[{"uid":"a"},{"uid":"b"}]}}`, `{"metadata":{"ownerReferences":[{"uid":"b"}]}}`,
			`{"metadata":{"ownerReferences":[{"uid":"a","$patch":"delete"}],"$setElementOrder/ownerReferences":[{"uid":"b"}]}}`},
		"set emptied": {&corev1.Node{}, `{"spec":{"podCIDRs":["a"]}}`, `{"spec":{"podCIDRs":[]}}`, `{"spec":{"$deleteFromPrimitiveList/podCIDRs":["a"]}}`},
		"set filled":  {&corev1.Node{}, `{"spec":{"podCIDRs":[]}}`, `{"spec":{"podCIDRs":["a"]}}`, `{"spec":{"podCIDRs":["a"]}}`},
		"fields that stay": {&appsv1.Deployment{}, `{"spec":{"strategy":{"type":"RollingUpdate","rollingUpdate":{"maxSurge":1}}}}`, `{"spec":{"strategy":{"type":"Recreate","rollingUpdate":null}}}`,
			`{"spec":{"strategy":{"type":"Recreate","rollingUpdate":null,"$retainKeys":["type"]}}}`},
		"no field stays": {&appsv1.Deployment{}, `{"spec":{"strategy":{"type":"Recreate"}}}`, `{"spec":{"strategy":{}}}`, `{"spec":{"strategy":{"type":null}}}`},
		"fields that stay in an element": {&corev1.Pod{}, `{"spec":{"volumes":[{"name":"a","emptyDir":{}}]}}`, `{"spec":{"volumes":[{"name":"a","hostPath":{"path":"/"}}]}}`,
			`{"spec":{"volumes":[{"name":"a","emptyDir":null,"hostPath":{"path":"/"},"$retainKeys":["hostPath","name"]}],"$setElementOrder/volumes":[{"name":"a"}]}}`},
		"object that is replaced": {&policyv1.PodDisruptionBudget{}, `{"spec":{"selector":{"matchLabels":{"a":"1","b":"2"}}}}`, `{"spec":{"selector":{"matchLabels":{"a":"1"}}}}`,
			`{"spec":{"selector":{"matchLabels":{"a":"1"}}}}`},
		"merge key twice": {&corev1.Service{}, `{"spec":{"ports":[{"port":53,"protocol":"TCP"},{"port":53,"protocol":"UDP"}]}}`, `{"spec":{"ports":[{"port":53,"protocol":"TCP"},{"port":53,"protocol":"UDP","name":"dns"}]}}`,
			`{"spec":{"ports":[{"$patch":"replace"},{"port":53,"protocol":"TCP"},{"port":53,"protocol":"UDP","name":"dns"}]}}`},
		"merge key twice, then gone": {&corev1.Service{}, `{"spec":{"ports":[{"port":53,"protocol":"TCP"},{"port":53,"protocol":"UDP"}]}}`, `{"spec":{"ports":[]}}`, `{"spec":{"ports":[{"$patch":"replace"}]}}`},
		"raw, plain":                 {&appsv1.ControllerRevision{}, `{"data":{"a":1}}`, `{"data":{"a":2}}`, `{"data":{"a":2}}`},
		"raw, deep":                  {&appsv1.ControllerRevision{}, `{"data":{"a":{"b":1},"c":2}}`, `{"data":{"a":{"b":2},"c":2}}`, `{"data":{"$patch":"replace","a":{"b":2},"c":2}}`},
		"map of lists": {&authorizationv1.SubjectAccessReview{}, `{"spec":{"extra":{"a":["1"],"b":["1"]}}}`, `{"spec":{"extra":{"a":["2"],"b":["1"]}}}`,
			`{"spec":{"extra":{"$patch":"replace","a":["2"],"b":["1"]}}}`},
		"map of maps":              {&unusualObject{}, `{"deep":{"a":{"b":1}}}`, `{"deep":{"a":{}}}`, `{"deep":{"$patch":"replace","a":{}}}`},
		"opaque element":           {&unusualObject{}, `{"raw":[{"id":1,"x":[1]}]}`, `{"raw":[{"id":1,"x":[]}]}`, `{"raw":[{"$patch":"replace"},{"id":1,"x":[]}]}`},
		"embedded, then by name":   {&unusualObject{}, `{"inner":{"inner":{"spec":{"a":1}}}}`, `{"inner":{"inner":{"spec":{"a":2}}}}`, `{"inner":{"inner":{"spec":{"a":2}}}}`},
		"hidden by an outer field": {&unusualObject{}, `{"spec":{"a":{"b":1}}}`, `{"spec":{"a":{"b":2}}}`, `{"spec":{"$patch":"replace","a":{"b":2}}}`},
		"pointer to a list":        {&unusualObject{}, `{"Ports":[{}]}`, `{"Ports":[{},{}]}`, `{"Ports":[{},{}]}`},
		"new and opaque":           {&unusualObject{}, `{}`, `{"a":{"b":1},"c":[1]}`, `{"a":{"b":1},"c":[1]}`},
	} {
		t.Run(name, func(t *testing.T) {
			patch, err := strategicDiff([]byte(test.before), []byte(test.after), test.obj)
			if err != nil || !reflect.DeepEqual(exact(t, patch), exact(t, []byte(test.patch))) {
				t.Errorf("got %s, %v, want %s", patch, err, test.patch)
			}
		})
	}
}

func TestStrategicDiffErrors(t *testing.T) {
	for name, test := range map[string]struct{ before, after, says string }{
		"list":                 {`[]`, `{}`, "cannot unmarshal array"},
		"opaque at the top":    {`{"nowhere":{"a":1}}`, `{"nowhere":{"a":2}}`, "does not define how to merge"},
		"lists of lists":       {`{"lists":[["a"]]}`, `{"lists":[["b"]]}`, "does not define how to merge"},
		"objects without keys": {`{"objects":[{"spec":"a"}]}`, `{"objects":[{"spec":"b"}]}`, "merge key"},
		"old key missing":      {`{"byKind":[{"apiVersion":"a"}]}`, `{"byKind":[{"kind":"b"}]}`, "merge key: kind"},
		"new key missing":      {`{"byKind":[{"kind":"b"}]}`, `{"byKind":[{"kind":"b"},{"apiVersion":"a"}]}`, "merge key: kind"},
		"plain element":        {`{"byKind":[{"kind":"b"}]}`, `{"byKind":[{"kind":"b"},1]}`, "types are not identical"},
	} {
		t.Run(name, func(t *testing.T) {
			patch, err := strategicDiff([]byte(test.before), []byte(test.after), &unusualObject{})
			if err == nil || patch != nil || !strings.Contains(err.Error(), test.says) {
				t.Errorf("got %s, %v, want an error with %q", patch, err, test.says)
			}
		})
	}
}

// patched are the kinds that the fuzz target patches. exact is set if strategicpatch must create the same patch. It does
// not for PodDisruptionBudget, whose selector it always includes, and for maps of lists and raw JSON, where it fails.
var patched = []struct {
	obj   Object
	exact bool
}{
	{&corev1.Pod{}, true}, {&corev1.Service{}, true}, {&corev1.Node{}, true}, {&corev1.ServiceAccount{}, true}, {&corev1.Secret{}, true},
	{&corev1.PersistentVolume{}, true}, {&appsv1.Deployment{}, true}, {&appsv1.StatefulSet{}, true}, {&batchv1.CronJob{}, true},
	{&networkingv1.NetworkPolicy{}, true}, {&policyv1.PodDisruptionBudget{}, false}, {&appsv1.ControllerRevision{}, false},
	{&authorizationv1.SubjectAccessReview{}, false},
}

// The patch between two random objects, applied by apimachinery, must result in the second object. It must also equal the
// patch of strategicpatch, unless wild is set: then the objects have duplicate merge keys and unsorted sets.
func FuzzStrategicDiff(f *testing.F) {
	seeds := 150
	if testing.Short() {
		seeds = 30
	}
	for seed := range uint64(seeds) {
		f.Add(seed, seed%3 == 0)
	}
	f.Fuzz(func(t *testing.T, seed uint64, wild bool) {
		for _, kind := range patched {
			fill := filler{rand.New(rand.NewPCG(seed, 0)), wild}
			was := reflect.New(reflect.TypeOf(kind.obj).Elem()).Interface().(Object)
			fill.fill(reflect.ValueOf(was).Elem(), "", 0)
			is := was.DeepCopyObject().(Object)
			fill.change(reflect.ValueOf(is).Elem(), "", 0)
			before, after := marshal(t, was), marshal(t, is)
			patch, err := strategicDiff(before, after, is)
			if err != nil {
				t.Fatalf("%T: %s to %s: %v", is, before, after, err)
			}
			got, err := strategicpatch.StrategicMergePatch(before, patch, is)
			if err != nil {
				t.Fatalf("%T: %s to %s: apply %s: %v", is, before, after, patch, err)
			}
			if got, want := tidy(exact(t, got)), tidy(exact(t, after)); !reflect.DeepEqual(got, want) {
				t.Fatalf("%T: %s to %s: patch %s gives %v, want %v", is, before, after, patch, got, want)
			}
			if !kind.exact || wild {
				continue
			}
			theirs, err := strategicpatch.CreateTwoWayMergePatch(before, after, is)
			if err != nil {
				t.Fatal(err)
			}
			if string(patch) != string(theirs) {
				t.Fatalf("%T: %s to %s: got %s, want %s", is, before, after, patch, theirs)
			}
		}
	})
}

func marshal(t *testing.T, obj any) []byte {
	t.Helper()
	data, err := json.Marshal(obj)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// tidy removes null fields at any depth, as the server does.
func tidy(value any) any {
	switch value := value.(type) {
	case map[string]any:
		for key, field := range value {
			if value[key] = tidy(field); field == nil {
				delete(value, key)
			}
		}
	case []any:
		for i, element := range value {
			value[i] = tidy(element)
		}
	}
	return value
}

// filler fills objects with random values.
type filler struct {
	*rand.Rand
	wild bool
}

var vocabulary = []string{"a", "b", "web", "a<b", "$x/y", "é\"", "0"}

func (f filler) word() string { return vocabulary[f.IntN(len(vocabulary))] }

// fill sets a random value. tag is the tag of its field.
func (f filler) fill(v reflect.Value, tag reflect.StructTag, depth int) {
	switch p := v.Addr().Interface().(type) {
	case *metav1.Time:
		*p = metav1.NewTime(time.Unix(f.Int64N(9)+1, 0))
		return
	case *metav1.MicroTime:
		*p = metav1.NewMicroTime(time.Unix(f.Int64N(9)+1, 0))
		return
	case *apiresource.Quantity:
		*p = apiresource.MustParse(fmt.Sprint(f.IntN(5), []string{"", "m", "Gi"}[f.IntN(3)]))
		return
	case *intstr.IntOrString:
		*p = []intstr.IntOrString{intstr.FromInt32(f.Int32N(3)), intstr.FromString(f.word())}[f.IntN(2)]
		return
	case *metav1.FieldsV1:
		p.SetRawBytes(fmt.Appendf(nil, `{"f:%d":{}}`, f.IntN(3)))
		return
	case *runtime.RawExtension:
		p.Raw = fmt.Appendf(nil, `{"a":{"b":%d},"c":[%d],"d":%d}`, f.IntN(2), f.IntN(2), f.IntN(2))
		return
	}
	switch v.Kind() {
	case reflect.Struct:
		for i := range v.NumField() {
			if f.IntN(5) < 3 {
				f.fill(v.Field(i), v.Type().Field(i).Tag, depth+1)
			}
		}
	case reflect.Pointer:
		if f.IntN(depth+1) < 3 {
			v.Set(reflect.New(v.Type().Elem()))
			f.fill(v.Elem(), tag, depth+1)
		}
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), f.IntN(4), 4))
		for i := range v.Len() {
			f.fill(v.Index(i), "", depth+1)
		}
		f.fixList(v, tag)
	case reflect.Map:
		v.Set(reflect.MakeMap(v.Type()))
		for range f.IntN(4) {
			value := reflect.New(v.Type().Elem()).Elem()
			f.fill(value, "", depth+1)
			v.SetMapIndex(reflect.ValueOf(f.word()).Convert(v.Type().Key()), value)
		}
	case reflect.String:
		v.SetString(f.word())
	case reflect.Bool:
		v.SetBool(f.IntN(2) == 0)
	case reflect.Int32, reflect.Int64:
		v.SetInt(f.Int64N(5))
	case reflect.Uint8:
		v.SetUint(f.Uint64N(256))
	default:
		panic(v.Type().String() + " is not filled")
	}
}

// change changes random parts of a value.
func (f filler) change(v reflect.Value, tag reflect.StructTag, depth int) {
	leaf := v.Type().PkgPath() == "k8s.io/apimachinery/pkg/apis/meta/v1" && v.Kind() == reflect.Struct && v.NumField() == 1 ||
		slices.Contains([]string{"Quantity", "IntOrString", "RawExtension"}, v.Type().Name())
	switch kind := v.Kind(); {
	case f.IntN(12) == 0:
		v.SetZero()
		f.fill(v, tag, depth)
	case f.IntN(12) == 0:
		v.SetZero()
	case leaf:
	case kind == reflect.Struct:
		for i := range v.NumField() {
			if f.IntN(3) == 0 {
				f.change(v.Field(i), v.Type().Field(i).Tag, depth+1)
			}
		}
	case kind == reflect.Pointer && !v.IsNil():
		f.change(v.Elem(), tag, depth)
	case kind == reflect.Slice:
		f.changeList(v, depth)
		f.fixList(v, tag)
	case kind == reflect.Map:
		for _, key := range slices.SortedFunc(slices.Values(v.MapKeys()), func(a, b reflect.Value) int { return cmp.Compare(a.String(), b.String()) }) {
			value := reflect.New(v.Type().Elem()).Elem()
			value.Set(v.MapIndex(key))
			f.change(value, "", depth+1)
			v.SetMapIndex(key, value)
		}
	}
}

func (f filler) changeList(v reflect.Value, depth int) {
	for i := range v.Len() {
		if f.IntN(2) == 0 {
			f.change(v.Index(i), "", depth+1)
		}
	}
	if v.Len() > 0 && f.IntN(3) == 0 { // one gone
		i := f.IntN(v.Len())
		v.Set(reflect.AppendSlice(v.Slice3(0, i, i), v.Slice(i+1, v.Len())))
	}
	if f.IntN(3) == 0 { // one new
		element := reflect.New(v.Type().Elem()).Elem()
		f.fill(element, "", depth+1)
		v.Set(reflect.Append(v, element))
	}
	if f.IntN(3) == 0 {
		f.Shuffle(v.Len(), reflect.Swapper(v.Interface()))
	}
}

// fixList makes a list with patch strategy merge valid: every element has a merge key, duplicate only if wild is set, and
// sets have no duplicates. Sets are sorted unless wild is set, because strategicpatch ignores the order of others.
func (f filler) fixList(v reflect.Value, tag reflect.StructTag) {
	if !strings.Contains(tag.Get("patchStrategy"), "merge") {
		return
	}
	key, seen := tag.Get("patchMergeKey"), map[any]bool{}
	if key == "" {
		values := slices.Clone(v.Interface().([]string))
		if !f.wild {
			slices.Sort(values)
		}
		values = slices.DeleteFunc(values, func(s string) bool { had := seen[s]; seen[s] = true; return had })
		v.Set(reflect.ValueOf(values))
		return
	}
	twice := f.wild && f.IntN(3) == 0
	for i := range v.Len() {
		field := keyField(v.Index(i), key)
		for n := 0; field.IsZero() || seen[field.Interface()] && !twice; n++ {
			if field.Kind() == reflect.String {
				field.SetString(vocabulary[n])
			} else {
				field.SetInt(int64(n))
			}
		}
		seen[field.Interface()] = true
	}
	if twice { // the server groups elements with the same key
		sort.SliceStable(v.Interface(), func(i, j int) bool {
			return fmt.Sprint(keyField(v.Index(i), key)) < fmt.Sprint(keyField(v.Index(j), key))
		})
	}
}

// keyField returns the field of a struct with the given JSON name.
func keyField(v reflect.Value, name string) reflect.Value {
	for _, field := range reflect.VisibleFields(v.Type()) {
		if tagged, _, _ := strings.Cut(field.Tag.Get("json"), ","); tagged == name {
			return v.FieldByIndex(field.Index)
		}
	}
	panic(v.Type().String() + " has no " + name)
}

// A long list takes another way through strategicpatch, to the same patch.
func TestStrategicDiffOfLongLists(t *testing.T) {
	for seed := range uint64(8) {
		random, was := rand.New(rand.NewPCG(seed, 0)), &corev1.Pod{}
		for _, i := range random.Perm(longList + 20) {
			was.Spec.Volumes = append(was.Spec.Volumes, corev1.Volume{Name: fmt.Sprint("v", i), VolumeSource: corev1.VolumeSource{EmptyDir: &corev1.EmptyDirVolumeSource{}}})
		}
		is := was.DeepCopy()
		volumes := is.Spec.Volumes
		random.Shuffle(len(volumes), reflect.Swapper(volumes))
		for i := range seed { // with seed 0, only the order changes
			volumes[3*i].VolumeSource = corev1.VolumeSource{HostPath: &corev1.HostPathVolumeSource{Path: "/"}}
			volumes[3*i+1].Name += "-new"
		}
		got, err := StrategicMergeFrom(was).Data(is)
		want, _ := strategicpatch.CreateTwoWayMergePatch(marshal(t, was), marshal(t, is), is)
		if err != nil || string(got) != string(want) {
			t.Errorf("seed %d: got %s, %v, want %s", seed, got, err, want)
		}
	}
}

// BenchmarkStrategicDiff changes one or all items of a long list.
func BenchmarkStrategicDiff(b *testing.B) {
	for _, size := range [][2]int{{10, 1}, {10000, 1}, {1000, 1000}, {10000, 10000}} {
		before := &corev1.Pod{Spec: corev1.PodSpec{Containers: []corev1.Container{{Name: "c"}}}}
		for _, i := range rand.New(rand.NewPCG(1, 1)).Perm(size[0]) {
			before.Spec.Containers[0].Env = append(before.Spec.Containers[0].Env, corev1.EnvVar{Name: fmt.Sprint("v", i)})
		}
		after := before.DeepCopy()
		for i := range size[1] {
			after.Spec.Containers[0].Env[i].Value = "new"
		}
		b.Run(fmt.Sprint(size[1], " of ", size[0]), func(b *testing.B) {
			for b.Loop() {
				if _, err := StrategicMergeFrom(before).Data(after); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

func TestStrategicDiffReplacesAnAmbiguousListInEachItem(t *testing.T) {
	const (
		format = `{"spec":{%s"containers":[{"name":"a","ports":[%[2]s]},{"name":"b","ports":[%[2]s]}]}}`
		tcp    = `{"containerPort":53}`
		both   = tcp + `,{"containerPort":53,"protocol":"UDP"}`
	)
	patch, err := strategicDiff(fmt.Appendf(nil, format, "", tcp), fmt.Appendf(nil, format, "", both), &corev1.Pod{})
	noError(t, err)
	want := fmt.Sprintf(format, `"$setElementOrder/containers":[{"name":"a"},{"name":"b"}],`, `{"$patch":"replace"},`+both)
	wantJSON(t, "the patch", patch, want)
}

func TestStrategicDiffReportsAnItemWithoutAKeyInALongList(t *testing.T) {
	keyed := &unusualObject{}
	for i := range longList + 1 {
		keyed.ByKind = append(keyed.ByKind, metav1.TypeMeta{Kind: fmt.Sprint(i)})
	}
	keyless := &unusualObject{ByKind: append([]metav1.TypeMeta{{}, {}}, keyed.ByKind...)}
	for i, pair := range [][2]Object{{keyed, keyless}, {keyless, keyed}} {
		_, err := StrategicMergeFrom(pair[0]).Data(pair[1])
		if !strings.Contains(fmt.Sprint(err), "merge key: kind") {
			t.Errorf("pair %d: got %v", i, err)
		}
	}
}
