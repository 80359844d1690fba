// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package scaffold

import (
	"strings"
	"testing"

	"sigs.k8s.io/yaml"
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
