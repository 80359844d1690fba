// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package inspect

import (
	"cmp"
	"io/fs"
	"iter"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/origin"
)

// Patterns for the instructions of a Dockerfile.
var (
	// runsGoBuild matches go build, and go install of a local package.
	runsGoBuild = regexp.MustCompile(`\bgo (build|install \.)`)
	// runsMake matches make as a command, which may follow flags of RUN and assignments.
	runsMake = regexp.MustCompile(`(^RUN|&&|;)\s*((--\S+|\w+=("[^"]*"|'[^']*'|\S*))\s+)*make\s`)
	// mentionsGo matches an image, a package, a file or a variable of Go, such as golang:1.27,
	// go-toolset, go.mod or CGO_ENABLED.
	mentionsGo = regexp.MustCompile(`(?i:golang|\bgo(\b|[_\d]))|\b(CGO_|GO(OS|ARCH|PATH|PROXY|FLAGS))`)
	// addsFiles matches the instructions that can bring the project's files into a stage.
	addsFiles = regexp.MustCompile(`^(?i:COPY|ADD)\s|--mount=`)
	// downloadsGo matches the setting that lets the go command download a newer toolchain.
	downloadsGo = regexp.MustCompile(`(?m)^ENV .*\bGOTOOLCHAIN=auto\b`)
	// readsModules and skipsVendor match the commands and flags that ignore the vendor directory.
	readsModules = regexp.MustCompile(`\bgo mod (download|verify|tidy)\b`)
	skipsVendor  = regexp.MustCompile(`-mod=(mod|readonly)\b`)
	// copiesVendor matches a COPY or ADD of "." or of vendor, and a bind mount of the build
	// context.
	copiesVendor = regexp.MustCompile(`^\s*(?i:COPY|ADD)\s+(--\S+\s+)*\[?"?(\./?|(\./)?vendor/?)"?[\s,]|` +
		`--mount=(type=bind,)?target=[^\s,]+(,rw)?\s`)
	// copiesGoMod matches a COPY or ADD that names go.mod, or a pattern such as go.*.
	copiesGoMod = regexp.MustCompile(`^\s*(?i:COPY|ADD)\s.*\bgo\.(mod\b|\*)`)
	// startsStage matches FROM. The groups are the image or earlier stage, and the new stage's name.
	startsStage = regexp.MustCompile(`^\s*(?i:FROM)\s+(?:--\S+\s+)*(\S+)(?:\s+(?i:AS)\s+(\S+))?`)
	// createsModule matches go mod init outside a comment, and captures the text before it.
	createsModule = regexp.MustCompile(`^([^#]*?)\bgo mod init\b`)
	// changesDirectory matches WORKDIR and cd. The group is the directory.
	changesDirectory = regexp.MustCompile(`(?:^(?i:WORKDIR)|\bcd)\s+"?([^\s";&]+)`)
)

// checkDockerfile inspects a Dockerfile in a project that uses a local checkout of Wherry. The
// build container cannot see the checkout, so checkDockerfile adds a finding for each change needed
// to build from a vendor directory instead.
func (in *Inspection) checkDockerfile(files fs.FS, name string, text []byte) {
	var edits []string
	firstGoPlace, vendorCopied := "", false
	for place, instruction := range ownInstructions(name, text) {
		modCommand := readsModules.FindString(instruction.text)
		if firstGoPlace == "" && (modCommand != "" || instruction.buildsGo) {
			firstGoPlace = place
		}

		if modCommand != "" {
			edits = append(edits, place+": remove `"+modCommand+"`, which needs the Wherry checkout")
		}
		if flag := skipsVendor.FindString(instruction.text); flag != "" {
			edits = append(edits, place+": remove `"+flag+"`, which ignores vendor")
		}

		vendorCopied = vendorCopied || copiesVendor.MatchString(instruction.text)
		if instruction.buildsGo && !vendorCopied {
			edits = append(edits, place+": add `COPY vendor/ vendor/` above this line")
			vendorCopied = true // one COPY also serves later builds
		}
	}
	if firstGoPlace == "" {
		return // this Dockerfile builds no Go code
	}

	if _, err := fs.Stat(files, "vendor/modules.txt"); err != nil {
		// Advise deleting vendor afterwards, because while it exists, envtest cannot find the API
		// server's source in the checkout.
		in.Findings = append(in.Findings,
			firstGoPlace+": the container build cannot access the Wherry checkout. Run `go mod vendor` before each image build, "+
				"and delete vendor afterwards")
	}
	in.Findings = append(in.Findings, edits...)

	for _, ignoreFile := range []string{name + ".dockerignore", ".dockerignore", ".containerignore"} {
		finding := ignoreFile + ": add `!vendor` as the last line, or vendored files are excluded from the build context"
		// A missing file excludes nothing, so the read error is irrelevant.
		if text, _ := fs.ReadFile(files, ignoreFile); hidesVendor(text) && !slices.Contains(in.Findings, finding) {
			in.Findings = append(in.Findings, finding)
		}
	}
}

// A buildStage tracks one stage of a Dockerfile, in order to tell which Go module an instruction
// operates on, if any.
type buildStage struct {
	workDir     string
	otherModule string // the directory in which go mod init has run, or ""
	hasFiles    bool   // something has been copied or mounted
	hasGo       bool   // its image or an instruction has mentioned Go
}

// directoryAfter returns the working directory after the WORKDIR instruction or cd commands in
// text.
func (s buildStage) directoryAfter(text string) string {
	dir := cmp.Or(s.workDir, "/go") // the default of the golang image
	for _, m := range changesDirectory.FindAllStringSubmatch(text, -1) {
		// Assume that a leading variable, as in $GOPATH/src, holds an absolute path.
		if path.IsAbs(m[1]) || strings.HasPrefix(m[1], "$") {
			dir = path.Join("/", m[1])
		} else {
			dir = path.Join(dir, m[1])
		}
	}
	return dir
}

// runsInOtherModule reports whether an instruction runs in or below s.otherModule.
func (s buildStage) runsInOtherModule(instruction string) bool {
	if s.otherModule == "" {
		return false
	}

	beforeGoCommand, _, _ := strings.Cut(instruction, " go ")
	prefix := strings.TrimSuffix(s.otherModule, "/") + "/"
	return strings.HasPrefix(s.directoryAfter(beforeGoCommand)+"/", prefix)
}

// An ownInstruction is an instruction that may operate on the project's module.
type ownInstruction struct {
	text     string
	buildsGo bool
}

// ownInstructions is like instructions, but skips those that operate on a module other than the
// project's. For example, a Dockerfile may run go mod init in a scratch directory to build a tool,
// and the go commands there need no change.
//
// An instruction is skipped if its stage has no files yet, or if it runs in or below the directory
// in which go mod init ran. The latter applies to the rest of the stage and to any stages based on
// it, until a go.mod is copied in.
func ownInstructions(name string, text []byte) iter.Seq2[string, ownInstruction] {
	return func(yield func(string, ownInstruction) bool) {
		preamble := &buildStage{}
		stage := preamble
		stages := map[string]*buildStage{} // by name, in lowercase
		for place, instruction := range instructions(name, text) {
			if m := startsStage.FindStringSubmatch(strings.ToLower(instruction)); m != nil {
				// An image in a variable is taken for Go's if the lines above the first FROM mention Go.
				stage = &buildStage{hasGo: preamble.hasGo && strings.HasPrefix(m[1], "$")}
				if base := stages[m[1]]; base != nil {
					*stage = *base
				}
				stages[m[2]] = stage
			}
			stage.hasFiles = stage.hasFiles || addsFiles.MatchString(instruction)
			stage.hasGo = stage.hasGo || mentionsGo.MatchString(instruction)
			if strings.HasPrefix(strings.ToUpper(instruction), "WORKDIR") {
				stage.workDir = stage.directoryAfter(instruction)
			}
			if copiesGoMod.MatchString(instruction) && !strings.Contains(instruction, "--from=") {
				stage.otherModule = ""
			}
			if stage.runsInOtherModule(instruction) {
				continue
			}

			if m := createsModule.FindStringSubmatch(instruction); m != nil {
				instruction = m[1]
				stage.otherModule = stage.directoryAfter(instruction)
			}
			buildsGo := runsGoBuild.MatchString(instruction) || stage.hasGo && runsMake.MatchString(instruction)
			if stage.hasFiles && !yield(place, ownInstruction{text: instruction, buildsGo: buildsGo}) {
				return
			}
		}
	}
}

// isOfUnrelatedModule reports whether a Dockerfile lies in a nested module that uses neither
// controller-runtime, Wherry nor the project. A migration changes nothing for such a module.
func isOfUnrelatedModule(files fs.FS, name string) bool {
	for dir := path.Dir(name); dir != "."; dir = path.Dir(dir) {
		if mod, err := fs.ReadFile(files, dir+"/go.mod"); err == nil {
			// A module that imports the project's own finds it through a relative path.
			isRelated := func(text string) bool { return strings.Contains(string(mod), text) }
			return !slices.ContainsFunc([]string{origin.ControllerRuntime, origin.Root, "=> .."}, isRelated)
		}
	}
	return false
}

// buildsOnlyOtherModules reports whether a Dockerfile runs go mod init, and shows no sign of
// building the project's module too.
func buildsOnlyOtherModules(name string, text []byte) bool {
	for _, instruction := range ownInstructions(name, text) {
		if instruction.buildsGo || readsModules.MatchString(instruction.text) || copiesGoMod.MatchString(instruction.text) {
			return false
		}
	}
	for _, instruction := range instructions(name, text) {
		if createsModule.MatchString(instruction) {
			return true
		}
	}
	return false
}

// instructions yields the place ("file:line") and text of each instruction in a Dockerfile. Lines
// that are continued with a backslash are joined.
func instructions(name string, text []byte) iter.Seq2[string, string] {
	return func(yield func(place, instruction string) bool) {
		var start, instruction string
		for place, line := range scriptLines(name, text) {
			if instruction == "" {
				start = place
			}

			line, continued := strings.CutSuffix(strings.TrimSpace(line), `\`)
			instruction += line + " "
			if continued {
				continue
			}

			if !yield(start, instruction) {
				return
			}
			instruction = ""
		}
	}
}

// hidesVendor reports whether the patterns of a .dockerignore file may exclude any file in vendor
// from the build context. As in Docker, later patterns override earlier ones.
func hidesVendor(patterns []byte) (hides bool) {
	for _, line := range scriptLines("", patterns) {
		pattern, isException := strings.CutPrefix(strings.TrimSpace(line), "!")
		// Cleaning makes "vendor", "/vendor" and "./vendor/" equivalent.
		topDir, rest, _ := strings.Cut(path.Clean("/" + pattern)[1:], "/")
		matches, _ := path.Match(topDir, "vendor") // a malformed pattern is for Docker to report

		switch {
		case matches && !isException:
			hides = true
		case matches && (rest == "" || rest == "**"):
			// A pattern that begins with "!" counts only if it includes the whole directory again.
			hides = false
		}
	}
	return hides
}
