// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/origin"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/tool"
)

func TestWhereToRead(t *testing.T) {
	publishWherry(t)
	clone := workingTree(t, "clone", "2026-02-15")
	head, err := tool.Run(t.Context(), clone.Checkout, "git", "rev-parse", "--short", "HEAD")
	must(t, err)
	text := "# Changelog\n## Unreleased\n## 0.2.0\n### Added\n## Second update (" + head + ")\n## First update (abcdef1)\n## 0.1.0 (1234567)\n"
	changelog := filepath.Join(write(t, t.TempDir(), files{"CHANGELOG.md": text}), "CHANGELOG.md")
	for _, c := range []struct {
		from, to origin.Origin
		want     string
	}{
		{latestRelease, headOfMain, `Start reading at "Unreleased" on line 2.`},
		{firstRelease, latestRelease, `Start reading at "First update (abcdef1)" on line 6.`},
		{clone, latestRelease, `Start reading at "0.2.0" on line 3.`},
		{origin.Origin{Version: "v0.0.0-20200101000000-abcdef123456"}, latestRelease, `Start reading at "Second update`},
		{clone, clone, "Read it from the top"},
		{origin.Origin{}, latestRelease, "Read it from the top"},
		{latestRelease, latestRelease, ""},
	} {
		if got := whereToRead(t.Context(), changelog, c.from, c.to); !strings.HasPrefix(got, c.want) || c.want == "" && got != "" {
			t.Errorf("from %s to %s: got %q, want %q", c.from, c.to, got, c.want)
		}
	}
}

func TestWhereToReadInNumberedSections(t *testing.T) {
	publishWherry(t)
	clone := workingTree(t, "clone", "2026-02-15")
	head, err := tool.Run(t.Context(), clone.Checkout, "git", "rev-parse", "--short", "HEAD")
	must(t, err)
	// The top section has no commit, and no tag yet. The second has a tag, and the commit of the third is in the clone only.
	text := "# Changelog\n## 0.3.0\n## 0.2.0 (bbbbbbb)\n## 0.1.2 (" + head + ")\n## 0.1.1 (aaaaaaa)\n## 0.1.0 (1234567)\n"
	changelog := filepath.Join(write(t, t.TempDir(), files{"CHANGELOG.md": text}), "CHANGELOG.md")
	for from, want := range map[origin.Origin]string{
		firstRelease:  "0.1.1 (aaaaaaa)",
		earlyCommit:   "0.1.2 (" + head + ")",
		clone:         "0.2.0 (bbbbbbb)",
		latestRelease: "0.3.0",
		headOfMain:    "0.3.0",
	} {
		contains(t, whereToRead(t.Context(), changelog, from, origin.Origin{Checkout: "/newer"}), `Start reading at "`+want+`"`)
	}
}

func TestMigrateNamesTheControllersOfEnvtest(t *testing.T) {
	for text, want := range map[string]bool{`import _ "sigs.k8s.io/controller-runtime/pkg/envtest"`: true, "": false} {
		in, err := inspect(write(t, t.TempDir(), files{"x_test.go": "package x\n" + text}), false)
		must(t, err)
		if got := strings.Contains(in.envtestAdvice(), "WHERRY_WITHOUT_CONTROLLERS=all"); got != want {
			t.Errorf("with %q: %q", text, in.envtestAdvice())
		}
	}
}
