// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package desired_test

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep/internal/desired"
	"github.com/wherry-dev/wherry/controller/keep/internal/keeptest"
	"github.com/wherry-dev/wherry/controller/keep/internal/names"
	"github.com/wherry-dev/wherry/controller/keep/internal/ownership"
	"github.com/wherry-dev/wherry/internal/expect"
)

// The strings in the Data of a ConfigMap and in the StringData of a Secret get into the manifest
// without being encoded as JSON. These tests check that the shortcut changes no request.

const (
	notUTF8     = "\x9f\x01\xfe"
	escapedText = "<a href=\"\\\">&\n\x00\u2028\ufffd é😀" // JSON has a rule for each of these
)

// Other Go types with the same JSON take no shortcut.
type (
	plainConfigMap struct{ corev1.ConfigMap }
	plainSecret    struct{ corev1.Secret }
)

func configMapWith(data map[string]string) *corev1.ConfigMap {
	return &corev1.ConfigMap{ObjectMeta: keeptest.Named("child"), Data: data}
}

func secretWith(texts map[string]string) *corev1.Secret {
	return &corev1.Secret{ObjectMeta: keeptest.Named("child"), StringData: texts}
}

// manifestWithHash returns the manifest of a ConfigMap or a Secret with the rule Replace.
func manifestWithHash(t *testing.T, obj client.Object) *desired.Manifest {
	t.Helper()
	kind := corev1.SchemeGroupVersion.WithKind("ConfigMap")
	switch obj.(type) {
	case *corev1.Secret, *plainSecret:
		kind.Kind = "Secret"
	}
	owner := ownership.NewOwner(&metav1.ObjectMeta{Namespace: "default", Name: "blog"}, keeptest.SiteKind, ourManager, false)
	child := owner.Child(ownership.ID{Kind: kind.GroupKind(), Key: client.ObjectKeyFromObject(obj)})

	manifest, err := desired.NewManifest(obj, kind, child, desired.Rules{Rules: ownership.Rules{Replace: true}}, nil)
	keeptest.Must(t, err)
	return manifest
}

// requestFor returns the body of the apply that creates obj with the rule Replace.
func requestFor(t *testing.T, obj client.Object) string {
	t.Helper()
	body, err := json.Marshal(manifestWithHash(t, obj).CreateBody().Object)
	keeptest.Must(t, err)
	return string(body)
}

// Stored children have the hashes that 0.20.0 has computed. With another hash, an upgrade would
// write them again, and could replace them.
func TestHashOfReplaceStaysAsReleased(t *testing.T) {
	damagedText := string([]rune(notUTF8)) // as earlier releases have stored it
	withBinaryData := configMapWith(map[string]string{"a": "text"})
	withBinaryData.BinaryData = map[string][]byte{"b": []byte(notUTF8)}
	withData := secretWith(map[string]string{"a": "wins", "b": "text"})
	withData.Data = map[string][]byte{"a": []byte("loses"), "c": []byte(notUTF8)}

	tests := map[string]struct {
		child client.Object
		want  string
	}{
		"ConfigMap, no map":          {configMapWith(nil), "077f12fe20bdfe630b17680397957f4f"},
		"ConfigMap, empty map":       {configMapWith(map[string]string{}), "077f12fe20bdfe630b17680397957f4f"},
		"ConfigMap, empty text":      {configMapWith(map[string]string{"a": ""}), "b04e5f15a65ae33cc7e07be535d4fa25"},
		"ConfigMap, escaped text":    {configMapWith(map[string]string{"a": escapedText}), "0b7c391c0013c7b72651c2043417b927"},
		"ConfigMap, invalid text":    {configMapWith(map[string]string{"a": damagedText, "b": "text"}), "c185a2afdb9f40da1c8095e20a2b2cc9"},
		"ConfigMap, invalid key":     {configMapWith(map[string]string{damagedText: "text"}), "dcf94f3e9355a1315071428578a671a5"},
		"ConfigMap, BinaryData":      {withBinaryData, "5be63808cbbf32f0583b3e0816aa7643"},
		"Secret, no map":             {secretWith(nil), "f2026ccbb2f66c7f2d81abbccb3addd8"},
		"Secret, empty map":          {secretWith(map[string]string{}), "f2026ccbb2f66c7f2d81abbccb3addd8"},
		"Secret, empty text":         {secretWith(map[string]string{"a": ""}), "f31d57a82919424321cfd71585260081"},
		"Secret, escaped text":       {secretWith(map[string]string{"a": escapedText}), "510f22378ac432e149591111f37fdfd6"},
		"Secret, Data":               {withData, "1d31f727417bb6f1d1b0c904cfc08023"},
		"Secret, converted to runes": {secretWith(map[string]string{"a": string([]rune(notUTF8))}), "2118a3974d630c6a6de072c3a3c101e7"},
	}
	for name, tc := range tests {
		got := manifestWithHash(t, tc.child).GetAnnotations()[names.AppliedAnnotation]

		expect.Equal(t, name, got, tc.want)
	}
}

// randomTexts returns nil, or a map of up to three texts that are made of the given pieces.
func randomTexts(random *rand.Rand, pieces ...string) map[string]string {
	if random.IntN(5) == 0 {
		return nil
	}

	// In other places, keep treats fields with some of these names specially.
	keys := []string{"a", "tls.key", "data", "protocol", "caBundle", "status"}
	texts := map[string]string{}
	for range random.IntN(4) {
		var text strings.Builder
		for range random.IntN(4) {
			text.WriteString(pieces[random.IntN(len(pieces))])
		}
		texts[keys[random.IntN(len(keys))]] = text.String()
	}
	return texts
}

func TestTextsGiveTheSameRequestAsJSON(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 500 {
		page := configMapWith(randomTexts(random, "a", " ", escapedText))
		login := secretWith(randomTexts(random, "a", " ", escapedText))
		login.Data = map[string][]byte{}
		for key, text := range randomTexts(random, "b", notUTF8) {
			login.Data[key] = []byte(text)
		}

		expect.Equal(t, fmt.Sprintf("ConfigMap %q", page.Data),
			requestFor(t, page), requestFor(t, &plainConfigMap{*page}))
		expect.Equal(t, fmt.Sprintf("Secret %q %q", login.StringData, login.Data),
			requestFor(t, login), requestFor(t, &plainSecret{*login}))
	}
}

// Several children may share one map, and a failed apply leaves the caller's object as it was.
func TestManifestSharesNoMapWithTheChild(t *testing.T) {
	texts := map[string]string{}
	login := secretWith(texts)
	login.Data = map[string][]byte{"b": []byte("bytes")}

	for name, child := range map[string]client.Object{"ConfigMap": configMapWith(texts), "Secret": login} {
		texts["a"] = "before"
		original := keeptest.Clone(child)

		manifest := manifestWithHash(t, child)

		expect.Equal(t, name+" after building its manifest", child, original)
		texts["a"] = "after"
		expect.Equal(t, "manifest after changing the "+name, manifest.Object, manifestWithHash(t, original).Object)
	}
}
