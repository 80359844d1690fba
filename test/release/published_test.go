// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"
	"time"
)

// TestPublished uses Wherry without a checkout. Each version costs a compilation of Wherry, so there are two: main from a git URL,
// and a release from a proxy. The server is built for the first, and downloaded for the second.
func TestPublished(t *testing.T) {
	if testing.Short() {
		t.Skip("compiling all modules again takes minutes")
	}
	t.Parallel()
	// A version of its own keeps this run apart from what a killed one left in the module cache.
	release := fmt.Sprintf("v0.0.0-test.%d", time.Now().UnixNano())
	repo, proxy, prebuilt := clone(t), t.TempDir(), t.TempDir()
	changelog(t, repo, "## "+release[1:])
	mustGit(t, repo, "commit", "--quiet", "--all", "--message", "changelog")
	mustGit(t, repo, "branch", "-M", "main")
	tagWithoutBinaries(t, repo, release)
	must(t, publish(t.Context(), repo, release, proxy))
	commit := mustGit(t, repo, "rev-parse", "HEAD")[:12]
	forgetAfterwards(t, commit, strings.TrimPrefix(release, "v0.0.0"))

	atMain, atRelease := userOfGit(t, repo), userOfProxy(t, proxy)
	atRelease.env = append(atRelease.env, "WHERRY_PREBUILT="+prebuilt)
	// The later subtests use the command and the server of the earlier ones.
	t.Run("MainFromGit", func(t *testing.T) {
		atMain.install(t, "main", commit)
		atMain.reconcileReplicaSets(t, "main")
		project := atMain.makeProject(t)
		// A library may bring controller-runtime into the project.
		atMain.run(t, project, "go mod edit -require "+upstreamPath+"@v0.25.0 && go build -mod=mod "+upstreamPath+"/pkg/reconcile")
		contains(t, atMain.run(t, project, "go list -m "+upstreamPath), dropIn.path, commit)
		offer(t, atMain.server(t), filepath.Join(prebuilt, release))
	})
	t.Run("ReleaseFromProxy", func(t *testing.T) {
		atRelease.install(t, release, release)
		// Only go.mod and go.sum differ from the project above, and Migrate runs envtest at this version.
		contains(t, atRelease.run(t, t.TempDir(), "wherry new a --module example.com/box --group x.example.com --kind Box && "+
			"git clone a b/c && cd b/c && go list -deps -test -f {{.Module}} ./..."), root+" "+release+"\n", root+"/test "+release+"\n")
	})
	t.Run("DownloadedServer", func(t *testing.T) {
		atRelease.reconcileReplicaSets(t, release)
		if read(t, atRelease.server(t)) != read(t, atMain.server(t)) {
			t.Error("the server was not downloaded")
		}
	})
	t.Run("CheckoutOfTagThenPin", func(t *testing.T) {
		project := t.TempDir()
		mustGit(t, repo, "checkout", "--quiet", release)
		atRelease.run(t, repo, "make new MODULE=example.com/box GROUP=x.example.com KIND=Box DIR='"+project+"'")
		contains(t, atRelease.run(t, project, "echo commits $(git rev-list --count HEAD) $(git status --porcelain).; go list -f {{.Dir}} "+root), "commits 1 .", repo)
		contains(t, atRelease.run(t, repo, "! make migrate DIR=."), "nothing to migrate")
		atRelease.run(t, project, "wherry pin && go list -deps -test ./...")
		if mod := read(t, filepath.Join(project, "go.mod")); strings.Contains(mod, "../") || !strings.Contains(mod, release) {
			t.Error(mod)
		}
	})
	t.Run("ReleaseFromGit", func(t *testing.T) {
		// With equal checksums, what works from the proxy works from git.
		download := "go mod download -json"
		for _, m := range modules {
			download += " " + m.path + "@" + m.version(release)
		}
		download += ` >answer && grep -o 'h1:[^"]*' answer`
		want := atRelease.run(t, t.TempDir(), download)
		if got := atMain.run(t, t.TempDir(), `GOFLAGS=-modcacherw GOMODCACHE="$PWD/cache" `+download); got != want {
			t.Errorf("from git:\n%s\nfrom the proxy:\n%s", got, want)
		}
	})
	t.Run("Migrate", atRelease.migrate)
	t.Run("GoGetAndUpgrade", func(t *testing.T) {
		project := t.TempDir()
		const used = " && go list -f '{{.ImportPath}} is {{(or .Module.Replace .Module).Version}}' " + root + " " + root + "/test/envtest"
		atMain.run(t, project, "wherry new . --module example.com/box --group x.example.com --kind Box")
		contains(t, atMain.run(t, project, "wherry upgrade "+release+used), commit, "It builds.", root+" is "+release, "envtest is "+release)
		atMain.run(t, project, "git checkout go.mod go.sum")
		contains(t, atMain.run(t, project, "go get "+root+"@"+release+" && go mod tidy"+used), root+" is "+release)
	})
	t.Run("WithoutTheCommand", func(t *testing.T) {
		const complete = " && go list -deps -test ./..."
		replace := "go mod edit -replace " + upstreamPath + "=" + dropIn.path
		atRelease.run(t, memo(t), replace+"@"+dropIn.version(release)+" && go mod tidy"+complete)
		atMain.run(t, memo(t), "go get "+root+"@main "+root+"/test@main && "+replace+"@main && go mod tidy"+complete)
		atRelease.run(t, t.TempDir(), "go run "+gonew+" "+root+"/examples/operator@"+release+" example.com/operator && cd operator"+complete)
	})
}

func tagWithoutBinaries(t *testing.T, repo, version string) {
	must(t, release{repo: repo, version: version, out: t.Output()}.tag(t.Context()))
}

// gonew copies a module under another name.
const gonew = "golang.org/x/tools/cmd/gonew@v0.54.0"

func (u *user) install(t *testing.T, query, version string) {
	u.run(t, u.home, "go install -ldflags=-s "+root+"/cmd/wherry@"+query)
	contains(t, u.run(t, u.home, "wherry version; wherry nothing; echo status $?"), version+"\n", "error: unknown command", "status 1")
}

// reconcileReplicaSets runs the example under wherry cluster until its sample has three ready pods.
func (u *user) reconcileReplicaSets(t *testing.T, query string) {
	waiter, err := os.Executable()
	must(t, err)
	u.run(t, u.home, "go install -ldflags=-s "+root+"/examples/replicaset@"+query)
	write(t, filepath.Join(u.home, "try"), "replicaset --sample &\n"+waitVariable+"=1 '"+waiter+"' && status=42\nkill $!; wait; exit ${status:-1}\n")
	// Without GOGC, the server tunes its garbage collector, as it does for users.
	contains(t, u.run(t, u.home, "GOGC= wherry cluster --without replicaset -- sh try; echo status $?"), "status 42")
	// The parent of the command is the server, in the process of wherry cluster.
	contains(t, u.run(t, u.home, "wherry cluster --storage memory -- sh -c 'kill $PPID; exec sleep 60'; true"), "again: wherry cluster --storage=memory\n")
}

// makeProject writes a project with all that can be added, and returns a clone of it that has passed its tests.
func (u *user) makeProject(t *testing.T) string {
	dir, clone := t.TempDir(), t.TempDir()
	for _, line := range []string{
		"wherry new . --module example.com/backup --group storage.example.com --kind Backup",
		"wherry add kind Policy",
		"wherry add webhook Policy",
		"wherry add version Policy v1beta1",
	} {
		u.run(t, dir, line)
	}
	mustGit(t, dir, "add", "--all")
	mustGit(t, dir, "commit", "--quiet", "--message", "more")
	mustGit(t, dir, "clone", "--quiet", ".", clone)
	must(t, os.RemoveAll(dir))
	contains(t, u.run(t, clone, "make test"), "ok  \texample.com/backup/")
	return clone
}

// server returns the one program that wherry cluster and the tests have shared.
func (u *user) server(t *testing.T) string {
	found, err := filepath.Glob(filepath.Join(u.home, "wherry", "*", "apiserver"))
	if err != nil || len(found) != 1 {
		t.Fatalf("servers: %q, %v", found, err)
	}
	return found[0]
}

// offer puts a server into a folder, as make prebuilt does.
func offer(t *testing.T, server, folder string) {
	var packed bytes.Buffer
	w, err := gzip.NewWriterLevel(&packed, gzip.NoCompression)
	must(t, err)
	_, err = w.Write([]byte(read(t, server)))
	must(t, err)
	must(t, w.Close())
	name := "apiserver-" + runtime.GOOS + "-" + runtime.GOARCH + ".gz"
	write(t, filepath.Join(folder, name), packed.String())
	write(t, filepath.Join(folder, "checksums.txt"), fmt.Sprintf("%x  %s\n", sha256.Sum256(packed.Bytes()), name))
}

// memo returns a copy of an operator in kubebuilder's shape that uses controller-runtime.
func memo(t *testing.T) string {
	dir := filepath.Join(t.TempDir(), "memo")
	must(t, os.CopyFS(dir, os.DirFS(filepath.Join("testdata", "memo"))))
	return dir
}

// migrate moves an operator with older versions to Wherry: first with code that needs edits, then without.
func (u *user) migrate(t *testing.T) {
	dir := memo(t)
	name := filepath.Join(dir, "go.mod")
	mod := regexp.MustCompile(`(k8s\.io/\S+) v0\.37\.\d+`).ReplaceAllString(read(t, name), "$1 v0.34.1")
	mod = regexp.MustCompile(`controller-runtime v\S+`).ReplaceAllString(mod, "controller-runtime v0.22.4")
	write(t, name, mod)
	old := read(t, filepath.Join("testdata", "old.go"))
	write(t, filepath.Join(dir, "old", "old.go"), old)
	said := u.run(t, dir, "! wherry migrate .")
	for i, line := range strings.Split(old, "\n") {
		_, want, ok := strings.Cut(line, "// want ")
		if ok && !regexp.MustCompile(fmt.Sprintf(`- old/old.go:%d: .*%s`, i+1, want)).MatchString(said) {
			t.Errorf("no advice for line %d in:\n%s", i+1, said)
		}
	}
	contains(t, u.run(t, dir, "rm -r old && wherry migrate . && go list -m "+upstreamPath), "It builds.", dropIn.path)
	out := u.run(t, dir, "go test -vet=off -count=1 -v ./internal/...")
	if n := strings.Count(out, "3 Passed | 0 Failed | 0 Pending | 0 Skipped"); n != 2 {
		t.Errorf("%d of 2 suites passed all 3 specs:\n%s", n, out)
	}
	if u.run(t, dir, "wherry migrate . --undo"); read(t, name) != mod {
		t.Errorf("go.mod is not as it was:\n%s", read(t, name))
	}
}
