// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package chart

import (
	"bytes"
	"embed"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"sigs.k8s.io/yaml"
)

//go:embed files files/templates/_*.tpl
var embedded embed.FS

// folder has the contents of files by their paths.
type folder map[string][]byte

// facts are what the templates know about the installer besides its objects.
type facts struct {
	Placeholders     placeholders `json:"placeholders"`
	Project          string       `json:"project"`
	Deployment       string       `json:"deployment"`
	ServiceAccount   string       `json:"serviceAccount"`
	MetricsService   string       `json:"metricsService"`
	DisruptionBudget string       `json:"disruptionBudget"`
	CRDs             []string     `json:"crds"`
	Webhooks         bool         `json:"webhooks"`
	CertManager      bool         `json:"certManager"`
	Watched          string       `json:"watched"`
	WhyNotNamespaced string       `json:"whyNotNamespaced"`
}

func (in *installer) chartFiles() (folder, error) {
	marks, err := newPlaceholders(in.objects)
	if err != nil {
		return nil, err
	}
	_, tag := in.image()
	files := folder{}
	settings := in.settings()
	var errs [5]error
	files["Chart.yaml"], errs[0] = yaml.Marshal(map[string]string{"apiVersion": "v2", "name": in.project, "version": "0.1.0",
		"appVersion": strings.Split(tag, "@")[0], "description": "The operator " + in.project})
	files["values.yaml"], errs[1] = valuesFile(settings)
	files["values.schema.json"], errs[2] = schemaFile(settings)
	files["README.md"], errs[3] = readmeFile(in.project, settings)
	files["facts.json"], errs[4] = json.MarshalIndent(in.facts(marks), "", "  ")
	return files, errors.Join(errors.Join(errs[:]...), files.addTemplates(in.project),
		files.addObjects("objects", in.objects, in.namespace(), marks), files.addObjects("namespaced", in.namespacedRoles(), in.namespace(), marks))
}

func (in *installer) facts(marks placeholders) facts {
	f := facts{Placeholders: marks, Project: in.project, Deployment: in.deployment.GetName(), ServiceAccount: textAt(in.pod, "serviceAccountName"),
		MetricsService: in.metricsService(), Webhooks: len(in.webhooks()) > 0, WhyNotNamespaced: in.whyNotNamespaced(),
		CertManager: slices.ContainsFunc(in.objects, hasCertManager), DisruptionBudget: in.disruptionBudget()}
	f.Watched = relocation{from: in.namespace(), to: marks.Namespace}.names(in.watched())
	for _, crd := range in.ofKind(crdKind) {
		f.CRDs = append(f.CRDs, crd.GetName())
	}
	return f
}

func (f folder) addTemplates(project string) error {
	entries, err := fs.ReadDir(embedded, "files/templates")
	if err != nil {
		return err
	}
	for _, entry := range entries {
		name := "templates/" + entry.Name()
		text, err := embedded.ReadFile("files/" + name)
		if err != nil {
			return err
		}
		// All charts of a release share the names of their templates.
		f[name] = bytes.ReplaceAll(text, []byte(`"PROJECT.`), []byte(`"`+project+"."))
	}
	return nil
}

// addObjects adds one file for each object, because Helm limits the size of a file.
func (f folder) addObjects(dir string, objects []*object, namespace string, marks placeholders) error {
	for _, o := range objects {
		o = o.DeepCopy()
		relocation{from: namespace, to: marks.Namespace}.apply(o)
		text, err := yaml.Marshal(marks.protectNumbers(o.Object))
		if err != nil {
			return err
		}
		f[f.unusedName(dir, o)] = text
	}
	return nil
}

var unfitForAFileName = regexp.MustCompile(`[^-.a-z0-9]`)

// unusedName returns a path such as objects/role-backup.yaml, which any file system can hold.
func (f folder) unusedName(dir string, o *object) string {
	stem := fmt.Sprintf("%s/%.200s", dir, unfitForAFileName.ReplaceAllString(strings.ToLower(o.GetKind()+"-"+o.GetName()), "_"))
	name := stem + ".yaml"
	for i := 2; f[name] != nil; i++ {
		name = fmt.Sprintf("%s-%d.yaml", stem, i)
	}
	return name
}

func (f folder) write(dir string) error {
	for name, text := range f {
		name = filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
			return err
		}
		if err := os.WriteFile(name, text, 0o644); err != nil {
			return err
		}
	}
	return nil
}

// placeholders are words that the templates replace. The installer does not contain them.
type placeholders struct {
	Namespace string `json:"namespace"` // stands for the namespace of the release
	Number    string `json:"number"`    // is followed by the digits of an integer
}

func newPlaceholders(objects []*object) (placeholders, error) {
	text, err := json.Marshal(objects)
	unused := func(word string) string {
		for bytes.Contains(text, []byte(word)) {
			word += "_"
		}
		return word
	}
	return placeholders{Namespace: unused("RELEASE_NAMESPACE"), Number: unused("EXACT_NUMBER")}, err
}

// protectNumbers replaces the integers that Helm would round, because it reads every number as a float64.
func (p placeholders) protectNumbers(value any) any {
	switch value := value.(type) {
	case fields:
		for key, item := range value {
			value[key] = p.protectNumbers(item)
		}
	case []any:
		for i, item := range value {
			value[i] = p.protectNumbers(item)
		}
	case int64:
		if value > 1<<53 || value < -1<<53 {
			return p.Number + strconv.FormatInt(value, 10)
		}
	}
	return value
}
