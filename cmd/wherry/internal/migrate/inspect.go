// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"fmt"
	"go/version"
	"io/fs"
	"iter"
	"os"
	"path"
	"regexp"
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
	usesEnvtest   bool
	wrapsLock     bool // a file imports lockAdapter
	toolchains    []toolchain

	imports map[string][]string // the places that import a package of a third party, by its path
}

// toolchain is a place that chooses a minor version of Go, such as 1.25.
type toolchain struct{ place, minor string }

// Lines of Makefiles, scripts, workflows and Dockerfiles.
var (
	setsAssets = regexp.MustCompile(`KUBEBUILDER_ASSETS|(?i:envtest).* (-p|--print)[ =]env\b`)
	choosesGo  = regexp.MustCompile(`(?i)\b(?:golang:|go(?:lang)?[-_]version\s*[:?=]+[\s"'\[]*)(1\.\d+)`)
)

const stockServer = "tests go on using kube-apiserver and etcd from that folder, if they are there. Without it, they start Wherry's API server"

func inspect(dir string, fromCheckout bool) (*inspection, error) {
	in, files := &inspection{imports: map[string][]string{}}, os.DirFS(dir)
	if os.Getenv("KUBEBUILDER_ASSETS") != "" {
		in.findings = append(in.findings, "KUBEBUILDER_ASSETS is set in your environment: "+stockServer)
	}
	err := fs.WalkDir(files, ".", func(name string, d fs.DirEntry, err error) error {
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
			in.firstLine(name, text, readsReplacement, "the version of controller-runtime is read from go.mod, which names Wherry: write it here, or remove what needs it, such as setup-envtest")
			in.firstLine(name, text, setsAssets.MatchString, "KUBEBUILDER_ASSETS: "+stockServer)
			in.addToolchains(name, text)
		case strings.Contains(d.Name(), "Dockerfile") || strings.Contains(d.Name(), "Containerfile"):
			text, err = fs.ReadFile(files, name)
			if !downloadsGo.Match(text) {
				in.addToolchains(name, text)
			}
			if fromCheckout {
				in.image(files, name, text)
			}
		}
		if err != nil {
			in.findings = append(in.findings, name+": not checked: "+err.Error())
		}
		return nil
	})

	// The lock may be wrapped far from where it is set. The compiler rejects one that is not.
	if in.wrapsLock {
		in.findings = slices.DeleteFunc(in.findings, func(finding string) bool { return strings.HasSuffix(finding, lockAdvice) })
	}
	return in, err
}

// onTests returns advice for a project whose tests start an API server, or "".
func (in *inspection) onTests() string {
	if !in.usesEnvtest {
		return ""
	}
	// The variable replaces the default list, so without its name the garbage collector would start.
	return " Wherry's API server empties deleted namespaces, which that of controller-runtime's tests does not. " +
		"If a test fails because of that, run the tests with WHERRY_WITHOUT_CONTROLLERS=all.\n" +
		"It also creates the ServiceAccount default in each namespace. " +
		"If your tests create that account, run them with WHERRY_WITHOUT_CONTROLLERS=serviceaccount,garbagecollector.\n" +
		"That server may be another version of Kubernetes than your tests had. " +
		"To keep your version, set KUBEBUILDER_ASSETS to a directory with its kube-apiserver and etcd."
}

// foreign reports whether a folder has nothing that the project's authors wrote.
func foreign(files fs.FS, folder string) bool {
	name := path.Base(folder)
	mod, _ := fs.ReadFile(files, folder+"/go.mod") // most have none
	return name[0] == '.' && name != ".github" || name[0] == '_' || slices.Contains([]string{"vendor", "testdata", "bin", "node_modules"}, name) ||
		modfile.ModulePath(mod) == origin.Root
}

// scriptLines yields the place and the text of each line that is no comment.
func scriptLines(name string, text []byte) iter.Seq2[string, string] {
	return func(yield func(place, line string) bool) {
		for i, line := range strings.Split(string(text), "\n") {
			if !strings.HasPrefix(strings.TrimSpace(line), "#") && !yield(fmt.Sprintf("%s:%d", name, i+1), line) {
				return
			}
		}
	}
}

// firstLine adds a finding for the first line of a file that matches.
func (in *inspection) firstLine(name string, text []byte, matches func(string) bool, finding string) {
	for place, line := range scriptLines(name, text) {
		if matches(line) {
			in.findings = append(in.findings, place+": "+finding)
			return
		}
	}
}

func (in *inspection) addToolchains(name string, text []byte) {
	for place, line := range scriptLines(name, text) {
		if m := choosesGo.FindStringSubmatch(line); m != nil {
			in.toolchains = append(in.toolchains, toolchain{place, m[1]})
		}
	}
}

// oldToolchains returns a finding for each Go that is older than mod asks for. Go's images do not download a newer one.
func (in *inspection) oldToolchains(mod *modfile.File) (found []string) {
	for _, t := range in.toolchains {
		if mod.Go != nil && version.Compare("go"+t.minor, version.Lang("go"+mod.Go.Version)) < 0 {
			found = append(found, fmt.Sprintf("%s: Go %s is too old for go.mod: use %s or later", t.place, t.minor, mod.Go.Version))
		}
	}
	return found
}

// readsReplacement reports whether a line looks up controller-runtime's version in a way that also finds the replace line.
// The field Version of go list is still one of controller-runtime; kubebuilder's gomodver prefers that of Replace.
func readsReplacement(line string) bool {
	has := func(part string) bool { return strings.Contains(line, part) }
	return has("/controller-runtime") && (has("go.mod") || has("gomodver") || has(" list -m") && (has(".Replace") || !has(".Version")))
}

// OldToolchains returns the places in a project, such as its Dockerfile, that choose an older Go than mod asks for.
func OldToolchains(dir string, mod *modfile.File) []string {
	code, _ := inspect(dir, false) // what cannot be read is a finding of another sort
	return code.oldToolchains(mod)
}
