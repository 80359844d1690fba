// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package variants

import (
	"fmt"
	"reflect"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/apimachinery/pkg/util/yaml"

	"github.com/wherry-dev/wherry/internal/expect"
)

type object struct {
	Spec spec `json:"spec"`
}

// spec has the fields of all cases. Each case's schema names a few of them.
type spec struct {
	Host    string             `json:"host,omitempty"`
	Port    int32              `json:"port,omitempty"`
	TLS     bool               `json:"tls,omitempty"`
	Storage *storage           `json:"storage,omitempty"`
	Disks   []storage          `json:"disks,omitempty"`
	ByName  map[string]storage `json:"byName,omitempty"`
	Probe   *corev1.Probe      `json:"probe,omitempty"`

	Backup   *backup             `json:"backup,omitempty"`
	Backups  []backup            `json:"backups,omitempty"`
	Modes    []string            `json:"modes,omitempty"`
	MaxSurge *intstr.IntOrString `json:"maxSurge,omitempty"`
}

type backup struct {
	Enabled *bool  `json:"enabled,omitempty"`
	Bucket  string `json:"bucket,omitempty"`
	URL     string `json:"url,omitempty"`
}

type storage struct {
	Size *resource.Quantity `json:"size,omitempty"`
}

const storageSchema = "{type: object, properties: {size: {x-kubernetes-int-or-string: true}}}"

// derive calls Of for a spec with the given properties and sample, both in YAML without braces.
func derive(t *testing.T, properties, sample string, except ...string) (all []Variant, untouched []string, err error) {
	t.Helper()
	var root schema
	var value map[string]any
	expect.ErrorIs(t, "schema", yaml.Unmarshal([]byte("properties: {spec: {type: object, properties: {"+properties+"}}}"), &root), nil)
	expect.ErrorIs(t, "sample", yaml.Unmarshal([]byte("spec: {"+sample+"}"), &value), nil)
	before := toJSON(value)

	all, untouched, err = Of(value["spec"], &root, reflect.TypeFor[object](), except)

	expect.Equal(t, "sample afterwards", toJSON(value), before)
	return all, untouched, err
}

// describe returns a line for each variant. A star marks those whose children must be valid.
func describe(t *testing.T, properties, sample string, except ...string) (lines []string, err error) {
	t.Helper()
	all, untouched, err := derive(t, properties, sample, except...)
	for _, v := range all {
		name := v.Name
		if v.OnlyOmits {
			name += "*"
		}
		lines = append(lines, name+" "+toJSON(v.Spec))
	}
	for _, path := range untouched {
		lines = append(lines, "untouched "+path)
	}
	return lines, err
}

// Each field is left out and changed, in a fixed order, unless that could raise a false alarm or
// lead the operator away from a fake.
func TestVariants(t *testing.T) {
	const address = "host: {type: string}, port: {type: integer, minimum: 1}, tls: {type: boolean}"
	tests := map[string]struct {
		properties, sample string
		except, want       []string
	}{
		"order": {properties: address, sample: "host: a, port: 80", want: []string{
			`without spec.host* {"port":80}`,
			`without spec.port* {"host":"a"}`,
			`with only the required fields* {}`,
			`with spec.host="invented.invalid" {"host":"invented.invalid","port":80}`,
			`with spec.tls=true {"host":"a","port":80,"tls":true}`,
			`with spec.port=81 {"host":"a","port":81}`,
			`with spec.port=1 {"host":"a","port":1}`,
		}},
		"address of a fake": {properties: address, sample: "host: 127.0.0.2, port: 80, tls: true", want: []string{
			`without spec.tls* {"host":"127.0.0.2","port":80}`, "untouched spec.host", "untouched spec.port",
		}},
		"default": {properties: "port: {type: integer, default: 1, maximum: 2}", sample: "port: 2", want: []string{
			`without spec.port* {"port":1}`, `with spec.port=0 {"port":0}`,
		}},
		"enum":             {properties: "host: {type: string, enum: [a]}", want: []string{`with spec.host="a" {"host":"a"}`}},
		"no fitting value": {properties: "host: {type: string, pattern: ^Q$}", want: []string{"untouched spec.host"}},
		"struct that the sample lacks": {properties: "storage: " + storageSchema, want: []string{
			`with spec.storage={}, without spec.storage.size* {"storage":{}}`,
			`with spec.storage.size="3Gi" {"storage":{"size":"3Gi"}}`,
		}},
		"list": {properties: "disks: {type: array, items: " + storageSchema + "}", sample: "disks: [{size: 1Gi}]", want: []string{
			`without spec.disks* {}`,
			`without spec.disks.size* {"disks":[{}]}`,
			`with spec.disks=[{"size":"1Gi"},{}] {"disks":[{"size":"1Gi"},{}]}`,
			`with spec.disks.size="2Gi" {"disks":[{"size":"2Gi"}]}`,
		}},
		"exception in a map": {
			properties: "byName: {type: object, additionalProperties: " + storageSchema + "}", sample: "byName: {a: {size: 1Gi}}",
			except: []string{"spec.byName.size"},
			want:   []string{"untouched spec.byName.size", "untouched spec.byName"},
		},
		"list of enum values": {
			properties: "modes: {type: array, items: {type: string, enum: [a, b, c, d, e, f]}}",
			want: []string{
				`with spec.modes=["a"] {"modes":["a"]}`,
				`with spec.modes=["b"] {"modes":["b"]}`,
				`with spec.modes=["c"] {"modes":["c"]}`,
				`with spec.modes=["d"] {"modes":["d"]}`,
				`with spec.modes=["e"] {"modes":["e"]}`,
			},
		},
		"set of enum values": {
			properties: "modes: {type: array, x-kubernetes-list-type: set, items: {type: string, enum: [a, b]}}", sample: "modes: [a]",
			want: []string{`without spec.modes* {}`, `with spec.modes=["a","b"] {"modes":["a","b"]}`},
		},
		"int-or-string with a number": {
			properties: "maxSurge: {x-kubernetes-int-or-string: true}", sample: "maxSurge: 1",
			want: []string{`without spec.maxSurge* {}`, `with spec.maxSurge=2 {"maxSurge":2}`},
		},
		"another project's type": {
			properties: "probe: {type: object, properties: {periodSeconds: {type: integer}}}", sample: "probe: {periodSeconds: 1}",
			want: []string{`without spec.probe* {}`, `without spec.probe.periodSeconds {"probe":{}}`},
		},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			got, err := describe(t, tc.properties, tc.sample, tc.except...)

			expect.ErrorIs(t, "error", err, nil)
			expect.Equal(t, "variants", got, tc.want)
		})
	}
}

// An excluded field may turn on code that calls a real service. So it gets no value, not even as a
// part of a struct or an item that the sample lacks.
func TestExcludedFieldGetsNoValue(t *testing.T) {
	const (
		required  = "{type: object, required: [enabled], properties: {enabled: {type: boolean}, bucket: {type: string}}}"
		defaulted = "{type: object, properties: {enabled: {type: boolean, default: true}, bucket: {type: string}}}"
		optional  = "{type: object, properties: {enabled: {type: boolean}, bucket: {type: string}}}"
	)
	tests := map[string]struct {
		properties, sample, except string
		want                       []string
	}{
		"required in a new struct": {
			properties: "backup: " + required,
			except:     "spec.backup.enabled",
			want:       []string{"untouched spec.backup"},
		},
		"defaulted in a new struct": {
			properties: "backup: " + defaulted,
			except:     "spec.backup.enabled",
			want:       []string{"untouched spec.backup"},
		},
		"required in a new item": {
			properties: "backups: {type: array, items: " + required + "}",
			except:     "spec.backups.enabled",
			want:       []string{"untouched spec.backups"},
		},
		"optional in a new struct, whose other fields are still changed": {
			properties: "backup: " + optional,
			except:     "spec.backup.enabled",
			want: []string{
				`with spec.backup.bucket="invented.invalid" {"backup":{"bucket":"invented.invalid"}}`,
				"untouched spec.backup.enabled",
			},
		},
		"required in the sample's struct, whose other fields are still changed": {
			properties: "backup: " + required,
			sample:     "backup: {enabled: false}",
			except:     "spec.backup.enabled",
			want: []string{
				`with spec.backup.bucket="invented.invalid" {"backup":{"bucket":"invented.invalid","enabled":false}}`,
				"untouched spec.backup.enabled",
			},
		},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			got, err := describe(t, tc.properties, tc.sample, tc.except)

			expect.ErrorIs(t, "error", err, nil)
			expect.Equal(t, "variants", got, tc.want)
		})
	}
}

// CheckSpecs undoes a flipped switch if the deletion is stuck. For other variants, that would hide
// a cleanup that fails for them.
func TestOnlySomeVariantsMayFlipASwitch(t *testing.T) {
	all, _, err := derive(t, "host: {type: string}, tls: {type: boolean}", "host: a, tls: true")
	expect.ErrorIs(t, "error", err, nil)

	got := map[string]bool{}
	for _, v := range all {
		got[v.Name] = v.MayFlipSwitch
	}
	expect.Equal(t, "MayFlipSwitch", got, map[string]bool{
		"without spec.host":                 false,
		"without spec.tls":                  true,
		"with only the required fields":     true,
		`with spec.host="invented.invalid"`: false,
	})
}

// Leaving out a struct flips no switch just because it has a Boolean. A cleanup that needs the struct
// must still get its warning.
func TestOmittedStructFlipsNoSwitch(t *testing.T) {
	all, _, err := derive(t, "backup: {type: object, properties: {enabled: {type: boolean}}}", "backup: {enabled: true}")
	expect.ErrorIs(t, "error", err, nil)

	expect.Equal(t, "first variant", all[0].Name, "without spec.backup")
	expect.Equal(t, "MayFlipSwitch", all[0].MayFlipSwitch, false)
}

// A misspelt exception would let the operator act on a field that the test meant to protect.
func TestMisspeltExceptionIsAnError(t *testing.T) {
	for _, exception := range []string{"", "spec", "storage", "Spec.Storage", "spec.storage.", "spec.storage.sise", "Required"} {
		_, err := describe(t, "storage: "+storageSchema, "", exception)

		expect.Contains(t, "error for "+exception, fmt.Sprint(err), "names no field")
	}
}
