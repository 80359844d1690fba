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

	"github.com/wherry-dev/wherry/internal/manifest/rbac"
)

//go:embed files files/templates/_*.tpl
var embedded embed.FS

// A folder is a directory tree in memory. It maps relative paths to file contents.
type folder map[string][]byte

// facts describes the installer to the chart's templates, which read it from facts.json.
type facts struct {
	Placeholders placeholders `json:"placeholders"`
	Project      string       `json:"project"`

	// The names of objects in the installer. A name is empty if there is no such object.
	Deployment       string   `json:"deployment"`
	ServiceAccount   string   `json:"serviceAccount"`
	MetricsService   string   `json:"metricsService"`
	DisruptionBudget string   `json:"disruptionBudget"`
	CRDs             []string `json:"crds"`

	MetricsPortIndex int `json:"metricsPortIndex"` // among the ports of MetricsService

	Webhooks    bool `json:"webhooks"`    // some webhook calls a Service
	CertManager bool `json:"certManager"` // cert-manager injects a CA into some object

	// MayUseProvider is set if the operator may need the flags of the external template.
	MayUseProvider bool `json:"mayUseProvider,omitzero"`

	Fixed []fixedValue `json:"fixed"`
	// WhyNotNamespaced explains why the chart rejects the watchNamespaces value. It is empty if the
	// value is supported.
	WhyNotNamespaced string `json:"whyNotNamespaced"`
}

// chartFiles generates all files of the chart.
func (in *installer) chartFiles() (folder, error) {
	marks, err := newPlaceholders(in.objects)
	if err != nil {
		return nil, err
	}

	_, tag := in.image()
	files := folder{}
	settings := in.settings()

	var errs [5]error
	files["Chart.yaml"], errs[0] = yaml.Marshal(map[string]string{
		"apiVersion":  "v2",
		"name":        in.project,
		"version":     "0.1.0",
		"appVersion":  strings.Split(tag, "@")[0], // without the digest
		"description": "The operator " + in.project,
	})
	files["values.yaml"], errs[1] = valuesFile(settings)
	files["values.schema.json"], errs[2] = schemaFile(settings)
	files["README.md"], errs[3] = readmeFile(in.project, settings)
	files["facts.json"], errs[4] = json.MarshalIndent(in.facts(marks), "", "  ")

	return files, errors.Join(
		errors.Join(errs[:]...),
		files.addTemplates(in.project),
		files.addObjects("objects", in.objects, in.namespace(), marks),
		// The templates load these only if the watchNamespaces value is set.
		files.addObjects("namespaced", in.namespacedRoles(), in.namespace(), marks),
	)
}

func (in *installer) facts(marks placeholders) facts {
	f := facts{
		Placeholders:     marks,
		Project:          in.project,
		Deployment:       in.deployment.GetName(),
		ServiceAccount:   textAt(in.pod, "serviceAccountName"),
		Webhooks:         len(in.webhooks()) > 0,
		WhyNotNamespaced: in.whyNotNamespaced(),
		CertManager:      slices.ContainsFunc(in.objects, hasCertManager),
		DisruptionBudget: in.disruptionBudget(),
		MayUseProvider:   in.readsClusterID(),
		Fixed:            in.fixedValues(),
	}
	f.MetricsService, f.MetricsPortIndex = in.metricsService()

	for _, crd := range in.ofKind(crdKind) {
		f.CRDs = append(f.CRDs, crd.GetName())
	}
	return f
}

// readsClusterID reports whether a role names the Namespace kube-system, whose UID tags external
// resources. Nothing else in the manifests shows that an operator calls a provider.
func (in *installer) readsClusterID() bool {
	for _, role := range in.ofKind("ClusterRole") {
		for _, rule := range rbac.Rules(role) {
			if rbac.Allows(rule, "", "namespaces", "get") && slices.Contains(rule.ResourceNames, "kube-system") {
				return true
			}
		}
	}
	return false
}

// addTemplates adds the embedded Helm templates to f.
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

		// Template names are global to all charts of a release, so prefix them with the name of the
		// project.
		f[name] = bytes.ReplaceAll(text, []byte(`"PROJECT.`), []byte(`"`+project+"."))
	}
	return nil
}

// addObjects adds the objects to f, below dir, with placeholders in place of namespace and of large
// integers. Each object gets its own file, because Helm limits the size of a file.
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

var unsafeFileNameChar = regexp.MustCompile(`[^-.a-z0-9]`)

// unusedName returns a path for o that is not yet in f, such as objects/role-backup.yaml. The
// characters and length of the name are limited, so that it is valid on any file system.
func (f folder) unusedName(dir string, o *object) string {
	stem := fmt.Sprintf("%s/%.200s", dir, unsafeFileNameChar.ReplaceAllString(strings.ToLower(o.GetKind()+"-"+o.GetName()), "_"))
	name := stem + ".yaml"
	for i := 2; f[name] != nil; i++ {
		name = fmt.Sprintf("%s-%d.yaml", stem, i)
	}
	return name
}

// write writes the files to disk, below dir.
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

// placeholders are strings in the chart's data files that the templates replace when rendering.
type placeholders struct {
	Namespace string `json:"namespace"` // stands for the namespace of the release
	Number    string `json:"number"`    // prefixes an integer that is stored as a string
}

// newPlaceholders chooses placeholders that occur nowhere in objects, so that the templates cannot
// replace any of the user's text.
func newPlaceholders(objects []*object) (placeholders, error) {
	text, err := json.Marshal(objects)
	makeUnique := func(word string) string {
		for bytes.Contains(text, []byte(word)) {
			word += "_"
		}
		return word
	}
	return placeholders{Namespace: makeUnique("RELEASE_NAMESPACE"), Number: makeUnique("EXACT_NUMBER")}, err
}

// protectNumbers replaces each integer in value that Helm would round with a string of p.Number and
// the integer's digits. Helm reads every number as a float64, which is exact only up to 2^53. Maps
// and lists are modified in place.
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
