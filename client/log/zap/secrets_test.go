// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package zap_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/go-logr/logr"
	"github.com/go-logr/zapr"
	uberzap "go.uber.org/zap"
	"go.uber.org/zap/zapcore"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	corev1ac "k8s.io/client-go/applyconfigurations/core/v1"

	"github.com/wherry-dev/wherry/client/log/zap"
	"github.com/wherry-dev/wherry/internal/expect"
)

const password = "hunter2"

func newLoginSecret() *corev1.Secret {
	return &corev1.Secret{
		TypeMeta:   metav1.TypeMeta{APIVersion: "v1", Kind: "Secret"},
		ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "login"},
		StringData: map[string]string{"password": password},
	}
}

func contentOf(tb testing.TB, obj runtime.Object) map[string]any {
	tb.Helper()
	content, err := runtime.DefaultUnstructuredConverter.ToUnstructured(obj)
	expect.ErrorIs(tb, "conversion", err, nil)
	return content
}

// inEveryWay logs value in both modes, both with the message and through WithValues, and passes
// each line to check.
func inEveryWay(value any, check func(way, line string)) {
	for _, development := range []bool{false, true} {
		var out bytes.Buffer
		logger := zap.New(zap.WriteTo(&out), zap.UseDevMode(development), zap.JSONEncoder())

		logger.Info("done", "value", value)
		check(fmt.Sprintf("Info with development=%t", development), out.String())

		out.Reset()
		logger.WithValues("value", value).Info("done")
		check(fmt.Sprintf("WithValues with development=%t", development), out.String())
	}
}

// Wherever a Secret is, the line has its name and not its data.
func TestSecretIsLoggedByName(t *testing.T) {
	type credentials struct{ Login *corev1.Secret }
	type attributes map[string]any
	secret := newLoginSecret()
	content := contentOf(t, secret)

	var deep any = secret
	for range 50 {
		deep = []any{deep}
	}
	metadata := &metav1.PartialObjectMetadata{TypeMeta: secret.TypeMeta, ObjectMeta: secret.ObjectMeta}
	metadata.Annotations = map[string]string{corev1.LastAppliedConfigAnnotation: password}

	values := map[string]any{
		"pointer":             secret,
		"value":               *secret,
		"slice":               []corev1.Secret{*secret},
		"array":               [1]*corev1.Secret{secret},
		"slice of objects":    []runtime.Object{&corev1.Pod{}, secret},
		"map":                 map[string]*corev1.Secret{"a": secret},
		"untyped map":         map[string]any{"a": secret},
		"struct":              credentials{secret},
		"embedded":            struct{ corev1.Secret }{*secret},
		"in an embedded type": struct{ *credentials }{&credentials{secret}},
		"deeply nested":       deep,
		"unstructured":        &unstructured.Unstructured{Object: content},
		"unstructured items":  []unstructured.Unstructured{{Object: content}},
		"content":             content,
		"named map type":      attributes(content),
		"metadata":            metadata,
		"apply configuration": corev1ac.Secret("login", "shop").WithStringData(secret.StringData),
	}
	for name, value := range values {
		t.Run(name, func(t *testing.T) {
			inEveryWay(value, func(way, line string) {
				expect.Contains(t, way, line, "login")
				if strings.Contains(line, password) {
					t.Errorf("%s: got %s, want no password", way, line)
				}
			})
		})
	}
}

func TestLongListOfSecretsIsCutShort(t *testing.T) {
	var list corev1.SecretList
	for i := range 100 {
		list.Items = append(list.Items, corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: fmt.Sprint(i)}})
	}
	var out bytes.Buffer

	zap.New(zap.WriteTo(&out), zap.UseDevMode(true)).Info("done", "list", &list)

	expect.Contains(t, "line", out.String(), `"secrets": "0, 1, 2, 3, 4, 5, 6, 7, 8, 9, ..."`)
}

// redacted decides for itself what is printed of its Secret.
type redacted struct{ Secret *corev1.Secret }

func (*redacted) MarshalJSON() ([]byte, error) { return []byte(`"redacted"`), nil }

// A value whose JSON has no Secret is logged in full, however much it resembles one that has.
func TestValueWithoutASecretIsLoggedInFull(t *testing.T) {
	type withUnused struct {
		Step    string
		Pointer *corev1.Secret
		Value   corev1.Secret
	}
	type withHidden struct {
		Step    string
		Omitted *corev1.Secret `json:"-"`
		private *corev1.Secret
	}
	secret := newLoginSecret()

	values := map[string]any{
		"reference":             map[string]any{"apiVersion": "v1", "kind": "Secret", "name": "login"},
		"kind of another group": map[string]any{"apiVersion": "a.io/v1", "kind": "Secret", "data": "x"},
		"unused fields":         withUnused{Step: "first"},
		"fields without JSON":   withHidden{Step: "first", Omitted: secret, private: secret},
		"own MarshalJSON":       []*redacted{{secret}},
		"ConfigMaps":            []runtime.Object{&corev1.ConfigMap{Data: map[string]string{"k": "v"}}, nil},
	}
	for name, value := range values {
		t.Run(name, func(t *testing.T) {
			want, err := json.Marshal(value)
			expect.ErrorIs(t, "Marshal", err, nil)

			inEveryWay(value, func(way, line string) { expect.Contains(t, way, line, `"value":`+string(want)) })
		})
	}
}

// The search for Secrets ends in a value that contains itself many times, and the encoder reports it.
func TestCycleIsReported(t *testing.T) {
	cycle := map[string]any{}
	for i := range 12 {
		cycle[fmt.Sprint(i)] = cycle
	}

	inEveryWay(cycle, func(way, line string) { expect.Contains(t, way, line, "encountered a cycle") })
}

// BenchmarkLine logs small and large values that hold no Secret. The ratio of "wherry" to "zap",
// which is the same encoder without Wherry's wrapper, shows what the search for Secrets costs.
func BenchmarkLine(b *testing.B) {
	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "web"}}
	for i := range 10 {
		pod.Spec.Containers = append(pod.Spec.Containers, corev1.Container{
			Name: fmt.Sprint("container-", i), Image: "web", Env: make([]corev1.EnvVar, 10),
		})
	}
	values := []struct {
		name  string
		value any
	}{
		{"string", "ready"},
		{"labels", map[string]string{"app": "web", "tier": "front"}},
		{"conditions", make([]metav1.Condition, 3)},
		{"PodSpec", pod.Spec},
		{"pods", []runtime.Object{pod, pod, pod}},
		{"unstructured", contentOf(b, pod)},
	}

	for _, v := range values {
		for _, library := range []string{"zap", "wherry"} {
			b.Run(v.name+"/"+library, func(b *testing.B) {
				logger := newUnsampledLogger(library)
				b.ReportAllocs()
				for b.Loop() {
					logger.Info("done", "value", v.value)
				}
			})
		}
	}
}

func newUnsampledLogger(library string) logr.Logger {
	encoder := zapcore.NewJSONEncoder(uberzap.NewProductionEncoderConfig())
	if library == "wherry" {
		encoder = &zap.KubeAwareEncoder{Encoder: encoder}
	}
	return zapr.NewLogger(uberzap.New(zapcore.NewCore(encoder, zapcore.AddSync(io.Discard), zapcore.InfoLevel)))
}
