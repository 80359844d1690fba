// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package behaviour

import (
	"context"
	"encoding/binary"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"unicode/utf16"

	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/client-go/tools/clientcmd"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client/config"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"
)

// processArea has the cases that change variables of the process. They run one at a time, before the others.
const processArea = "process"

func processCases() []testCase { return append(kubeconfigCases(), hookCases()...) }

// assign sets a variable until the case ends.
func assign[T any](t *testing.T, variable *T, value T) {
	old := *variable
	*variable = value
	t.Cleanup(func() { *variable = old })
}

// kubeconfig is only read; nothing connects to its server.
const kubeconfig = `apiVersion: v1
kind: Config
current-context: a
clusters:
- name: a
  cluster:
    server: https://fixture.invalid
contexts:
- name: a
  context:
    cluster: a
`

// written writes a file into dir and returns its path.
func written(t *testing.T, dir, name, content string) string {
	t.Helper()
	must(t, os.MkdirAll(dir, 0o700))
	must(t, os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600))
	return filepath.Join(dir, name)
}

// inUTF16 encodes a text as Windows PowerShell saves it.
func inUTF16(text string) string {
	var b []byte
	for _, unit := range utf16.Encode([]rune("\ufeff" + text)) {
		b = binary.LittleEndian.AppendUint16(b, unit)
	}
	return string(b)
}

// configured returns a case that starts without any kubeconfig, outside of a pod.
func configured(name, why string, run func(t *testing.T, o *outcome, dir string)) testCase {
	return testCase{processArea, "kubeconfig: " + name, why, func(t *testing.T, o *outcome) {
		dir := t.TempDir()
		t.Setenv("HOME", dir)
		t.Setenv("KUBECONFIG", "")
		t.Setenv("KUBERNETES_SERVICE_HOST", "")
		assign(t, &clientcmd.RecommendedHomeFile, filepath.Join(dir, "absent"))
		run(t, o, dir)
	}}
}

func configuredHost() string {
	cfg, err := config.GetConfig()
	if err != nil {
		return verdict(err)
	}
	return cfg.Host
}

func kubeconfigCases() []testCase {
	return []testCase{
		configured("RecommendedHomeFile", "", func(t *testing.T, o *outcome, dir string) {
			written(t, filepath.Join(dir, ".kube"), "config", strings.ReplaceAll(kubeconfig, "fixture", "real"))
			o.note("absent", configuredHost())
			clientcmd.RecommendedHomeFile = written(t, dir, "fixture", kubeconfig)
			o.note("present", configuredHost())
		}),
		configured("variables that have no effect", "", func(t *testing.T, o *outcome, dir string) {
			assign(t, &clientcmd.RecommendedConfigDir, filepath.Dir(written(t, dir, "config", kubeconfig)))
			assign(t, &clientcmd.ClusterDefaults.Server, "https://default.invalid")
			o.note("host", configuredHost())
		}),
		configured("the flag in two flag sets", "", func(t *testing.T, o *outcome, dir string) {
			var first, second flag.FlagSet
			config.RegisterFlags(&first)
			config.RegisterFlags(&second)
			must(t, first.Set("kubeconfig", written(t, dir, "fixture", kubeconfig)))
			o.note("host", configuredHost())
			must(t, first.Set("kubeconfig", ""))
		}),
		configured("encodings, line ends and letter case", "", func(t *testing.T, o *outcome, dir string) {
			crlf := strings.ReplaceAll(kubeconfig, "\n", "\r\n")
			for _, v := range [][2]string{{"BOM", "\ufeff" + kubeconfig}, {"CRLF", crlf}, {"UTF-16", inUTF16(crlf)}, {"Server", strings.ReplaceAll(kubeconfig, "server", "Server")}} {
				t.Setenv("KUBECONFIG", written(t, dir, "CONFIG.YAML", v[1]))
				o.note(v[0], configuredHost())
			}
		}),
		configured("none", "", func(t *testing.T, o *outcome, dir string) {
			for _, v := range [][2]string{{"unset", ""}, {"absent", filepath.Join(dir, "absent")}, {"empty", written(t, dir, "empty", "")}} {
				t.Setenv("KUBECONFIG", v[1])
				o.note(v[0], part(t, "invalid configuration: no configuration has been provided", errorOf(config.GetConfig())))
			}
		}),
		configured("the type of the error", "", func(t *testing.T, o *outcome, dir string) {
			for _, v := range [][2]string{
				{"unset", ""}, {"absent", filepath.Join(dir, "absent")}, {"empty", written(t, dir, "empty", "")},
				{"no such context", written(t, dir, "context", "current-context: absent")},
				{"no YAML", written(t, dir, "garbage", "a: [")},
			} {
				t.Setenv("KUBECONFIG", v[1])
				_, err := ctrl.GetConfig()
				o.note(v[0], fmt.Sprintf("%T, empty %t, invalid %t, absent %t", err, clientcmd.IsEmptyConfig(err), clientcmd.IsConfigurationInvalid(err), os.IsNotExist(err)))
			}
		}),
	}
}

func hookCases() []testCase {
	reported := func(name, why string, panics func(t *testing.T)) testCase {
		return testCase{processArea, "PanicHandlers: " + name, why, func(t *testing.T, o *outcome) {
			var seen sequence
			report := func(_ context.Context, value any) { seen.add(fmt.Sprint(value)) }
			assign(t, &utilruntime.PanicHandlers, append(slices.Clone(utilruntime.PanicHandlers), report))
			panics(t)
			o.note("reported", "["+seen.String()+"]")
		}}
	}
	return []testCase{
		reported("a reconciler", "", func(t *testing.T) {
			var turns counter
			_, q := startUnmanaged(t, controller.Options{}, func(context.Context, reconcile.Request) (reconcile.Result, error) {
				if turns.add("a") == 1 {
					panic("broken")
				}
				return reconcile.Result{}, nil
			})
			q.Add(request("a"))
			within(timeout, func() bool { return turns.of("a") == 2 })
		}),
		reported("a webhook", "", func(t *testing.T) {
			handled(func(context.Context, admission.Request) admission.Response { panic("broken") }).Handle(t.Context(), admission.Request{})
		}),
	}
}
