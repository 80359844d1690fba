// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package operatortest_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/operatortest"
)

// shopVariable holds the project's directory in the process that plays the project's test.
const shopVariable = "WHERRY_TEST_SHOP"

// An upgradeCase upgrades the operator in testdata/upgrade from its tag v1 to a changed working tree.
type upgradeCase struct {
	name string

	changes   string   // the operator's variable CHANGES
	manifests []string // pairs of an old and a new text
	accepted  []string

	test        func(*testing.T, operatortest.Options) // the default calls CheckUpgrade
	waitTimeout time.Duration

	wantHarms    []string // the arguments that the failure offers, in order
	wantFailure  string   // a part of the failure, or "" for a pass
	wantWarnings []string // a part of each warning
	wantOutput   string   // any other part of the output
}

// runUpgradeCases runs each case in a new process of this test binary, so that its test can fail
// for real, and all that it prints can be searched.
func runUpgradeCases(t *testing.T, cases []upgradeCase) {
	if testing.Short() {
		t.Skip("starts a cluster and two releases of an operator for each case: make test-long runs it")
	}
	if dir := os.Getenv(shopVariable); dir != "" {
		for _, tc := range cases {
			t.Run(tc.name, func(t *testing.T) { tc.playProjectsTest(t, dir) })
		}
		return
	}

	dir := newShopRepository(t)
	env := append(os.Environ(), shopVariable+"="+dir, "WHERRY_WARNINGS=",
		"XDG_CACHE_HOME="+t.TempDir(), "GOCACHE="+runIn(t, dir, "go env GOCACHE"))
	for _, tc := range cases {
		t.Run(tc.name, func(t *testing.T) {
			tc.writeManifests(t, dir)
			pattern := "^" + strings.ReplaceAll(regexp.QuoteMeta(t.Name()), "/", "$/^") + "$"
			cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.v", "-test.timeout=10m", "-test.run="+pattern)
			cmd.Env = env

			output, err := cmd.CombinedOutput()

			tc.checkOutput(t, string(output), err)
		})
	}
}

// newShopRepository returns a git repository that has testdata/upgrade as its tag v1.
func newShopRepository(t *testing.T) string {
	dir := t.TempDir()
	must(t, os.CopyFS(dir, os.DirFS("testdata/upgrade")))

	upgradeCase{manifests: []string{
		// The release lacks permissions, which must fail no test, because nobody can repair a tag.
		`[deployments], verbs: ["*"]`, `[deployments], verbs: [get]`,
		// It stores the objects in a version that the tests do not use.
		"  storage: true", "  storage: false", "v1beta1, served: true, storage: false", "v1beta1, served: true, storage: true",
	}}.writeManifests(t, dir)

	wherry, err := filepath.Abs("../..")
	must(t, err)
	for _, name := range []string{"go.mod", "go.sum"} {
		text, err := os.ReadFile(filepath.Join("..", name))
		must(t, err)
		must(t, os.WriteFile(filepath.Join(dir, name), text, 0o600))
	}

	runIn(t, dir, `go mod edit -module example.com/shop -replace "github.com/wherry-dev/wherry=$1"
		export GIT_CONFIG_GLOBAL=/dev/null
		git init --quiet
		git add --all
		git -c user.name=test -c user.email=test@example.com commit --quiet --message v1
		git tag v1`, wherry)
	return dir
}

func runIn(t *testing.T, dir, script string, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "sh", append([]string{"-ec", script, "sh"}, args...)...)
	cmd.Dir = dir
	output, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", script, err, output)
	}
	return strings.TrimSpace(string(output))
}

func (tc upgradeCase) writeManifests(t *testing.T, dir string) {
	original, err := os.ReadFile("testdata/upgrade/manifests.yaml")
	must(t, err)

	text := strings.Replace(string(original), `value: ""`, `value: "`+tc.changes+`"`, 1)
	for pair := range slices.Chunk(tc.manifests, 2) {
		if !strings.Contains(text, pair[0]) {
			t.Fatalf("the manifests lack %q", pair[0])
		}
		text = strings.ReplaceAll(text, pair[0], pair[1])
	}
	must(t, os.WriteFile(filepath.Join(dir, "manifests.yaml"), []byte(text), 0o600))
}

func (tc upgradeCase) playProjectsTest(t *testing.T, dir string) {
	options := operatortest.Options{Dir: dir, Release: "v1", WaitTimeout: tc.waitTimeout}
	if tc.test != nil {
		tc.test(t, options)
		return
	}

	operator := operatortest.Start(t, options)
	createShop(t, operator, "other")
	operator.CheckUpgrade(t, createShop(t, operator, "main"), tc.accepted...)
}

// createShop returns a new Shop that is ready. Only the one named main gets children.
func createShop(t *testing.T, operator *operatortest.Operator, name string) *unstructured.Unstructured {
	shop := &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "example.com/v1", "kind": "Shop",
		"metadata": map[string]any{"namespace": "default", "name": name},
		"spec":     map[string]any{"motto": "fresh", "owner": name},
	}}
	must(t, operator.Create(t.Context(), shop))
	operator.WaitForCondition(t, shop, "Ready")
	return shop
}

var (
	offeredArgument = regexp.MustCompile(`To accept this: "(.*)"`)
	warningLine     = regexp.MustCompile(`.*Warning: .*`)

	// secretValue matches the fixture's secrets, as they are and in Base64.
	secretValue = regexp.MustCompile(`swordfish|c3dvcmRmaXNo`)
)

func (tc upgradeCase) checkOutput(t *testing.T, output string, err error) {
	t.Logf("the project's test has printed:\n%s", output)

	verdict := "--- PASS: "
	if tc.wantFailure != "" {
		verdict = "--- FAIL: "
	}
	expect.Equal(t, "has failed", err != nil, tc.wantFailure != "")
	expect.Equal(t, "has the line "+verdict+t.Name(), strings.Contains(output, verdict+t.Name()), true)
	expect.Equal(t, "mentions "+tc.wantFailure, strings.Contains(output, tc.wantFailure), true)
	expect.Equal(t, "mentions "+tc.wantOutput, strings.Contains(output, tc.wantOutput), true)
	expect.Equal(t, "printed secret", secretValue.FindString(output), "")
	expect.Equal(t, "looks like a crash", strings.Contains(output, "panic.go"), false)
	expect.Equal(t, "has a data race", strings.Contains(output, "DATA RACE"), false)

	var harms []string
	for _, match := range offeredArgument.FindAllStringSubmatch(output, -1) {
		harms = append(harms, match[1])
	}
	expect.Equal(t, "harms", strings.Join(harms, "\n"), strings.Join(tc.wantHarms, "\n"))

	warnings := warningLine.FindAllString(output, -1)
	if len(warnings) != len(tc.wantWarnings) {
		t.Fatalf("got the warnings %q, want %q", warnings, tc.wantWarnings)
	}
	for i, warning := range warnings {
		expect.Contains(t, "warning", warning, tc.wantWarnings[i])
		expect.Contains(t, "place of the warning", warning, "_test.go:")
	}
}
