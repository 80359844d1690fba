// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package scaffold

import (
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/tool"
)

func TestKindInTheSampleStaysText(t *testing.T) {
	for _, kind := range []string{"No", "Y", "On", "Null", "True", "Backup"} {
		options := Options{Module: "a.io/a", Group: "a.io", Kind: kind, Version: "v2", ClusterScoped: true}
		files := contents(t, written(t, checkout(t), options))
		text, err := yaml.YAMLToJSON([]byte(files["config/samples/a_v2_"+strings.ToLower(kind)+".yaml"]))
		if err != nil || !strings.Contains(string(text), `"apiVersion":"a.io/v2","kind":"`+kind+`"`) {
			t.Errorf("the sample of %s is read as %s, %v", kind, text, err)
		}
		wantIn(t, files, "api/v2/"+strings.ToLower(kind)+"_types.go", "scope=Cluster")
	}
}

func TestImageStaysText(t *testing.T) {
	dir := written(t, checkout(t), backup)
	const other = "description: the default is image: controller:latest"
	edit(t, dir, "rendered", "", "- image: controller:latest\n"+other+"\n")
	for _, image := range []string{"a&b", `a|b\1`, "it's", "localhost:5000/a@sha256:0"} {
		got, err := tool.Run(t.Context(), dir, "make", "--silent", "render", "RENDER=cat rendered", "IMG="+image)
		if want := "- image: " + image + "\n" + other; err != nil || got != want {
			t.Errorf("got %q, %v, want %q", got, err, want)
		}
	}
}
