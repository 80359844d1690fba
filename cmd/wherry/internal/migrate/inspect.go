// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"fmt"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"

	"golang.org/x/mod/modfile"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/origin"
)

// inspection is what the files of a project show without a compiler, which stops at the first packages with errors. Entries begin
// with their file and line.
type inspection struct {
	edits         []string // places that do not compile
	findings      []string // places that need a look although they compile
	importsWherry string   // one place that does
}

const stockServer = "tests go on using kube-apiserver and etcd from that folder, if they are there. Without it, they start Wherry's API server"

func inspect(dir string, fromCheckout bool) (*inspection, error) {
	in, files := &inspection{}, os.DirFS(dir)
	if os.Getenv("KUBEBUILDER_ASSETS") != "" {
		in.findings = append(in.findings, "KUBEBUILDER_ASSETS is set in your environment: "+stockServer)
	}
	return in, fs.WalkDir(files, ".", func(name string, d fs.DirEntry, err error) error {
		var text []byte
		switch {
		case err != nil:
		case d.IsDir() && name != "." && foreign(files, name):
			return fs.SkipDir
		case !d.Type().IsRegular():
		case path.Ext(name) == ".go":
			text, err = fs.ReadFile(files, name)
			in.source(name, text)
		case d.Name() == "Makefile" || slices.Contains([]string{".mk", ".sh", ".yml", ".yaml", ".envrc"}, path.Ext(name)):
			text, err = fs.ReadFile(files, name)
			in.firstLine(name, text, isVersionOfEnvtest, "the version of setup-envtest comes from go.mod, which names Wherry: remove setup-envtest, or write its version here")
			in.firstLine(name, text, setsAssets, "KUBEBUILDER_ASSETS: "+stockServer)
		case strings.HasPrefix(d.Name(), "Dockerfile") && fromCheckout:
			text, err = fs.ReadFile(files, name)
			in.firstLine(name, text, isGoBuild, "a container does not see the checkout of Wherry: copy it in before this line, or use a version: `"+origin.PinCommand+"`")
		}
		if err != nil {
			in.findings = append(in.findings, name+": not checked: "+err.Error())
		}
		return nil
	})
}

// foreign reports whether a folder has nothing that the project's authors wrote.
func foreign(files fs.FS, folder string) bool {
	name := path.Base(folder)
	mod, _ := fs.ReadFile(files, folder+"/go.mod") // most have none
	return name[0] == '.' && name != ".github" || name[0] == '_' || slices.Contains([]string{"vendor", "testdata", "bin", "node_modules"}, name) ||
		modfile.ModulePath(mod) == origin.Root
}

// firstLine adds a finding for the first line of a file that matches.
func (in *inspection) firstLine(name string, text []byte, matches func(string) bool, finding string) {
	for i, line := range strings.Split(string(text), "\n") {
		if matches(line) && !strings.HasPrefix(strings.TrimSpace(line), "#") {
			in.findings = append(in.findings, fmt.Sprintf("%s:%d: %s", name, i+1, finding))
			return
		}
	}
}

// isVersionOfEnvtest recognizes how kubebuilder's Makefile, in its forms so far, asks go.mod for the version.
func isVersionOfEnvtest(line string) bool {
	return strings.Contains(line, origin.ControllerRuntime) && (strings.Contains(line, "go list -m") || strings.Contains(line, "gomodver"))
}

func setsAssets(line string) bool { return strings.Contains(line, "KUBEBUILDER_ASSETS") }

func isGoBuild(line string) bool {
	return strings.Contains(line, "go mod download") || strings.Contains(line, "go build")
}
