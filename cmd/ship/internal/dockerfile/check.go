// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package dockerfile

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

var (
	// fromAnyGo matches the build stage with any version of Go, from any registry.
	fromAnyGo = regexp.MustCompile(`^FROM --platform=\$BUILDPLATFORM (\S+/)?golang[:@]\S+ AS build$`)

	// goBuild matches the instruction that compiles the operator, and captures its flags and the text
	// before and after them.
	goBuild = regexp.MustCompile(`^(RUN .*\bgo build )(.*)( -o .*)$`)
)

// Check returns an error if the Dockerfile in dir differs from that in the project's own scaffold,
// in a way that make image would ignore. baseImage is that target's BASE_IMAGE. If the project has no
// record of its scaffold, Check writes a warning to out.
//
// Comments, white space and the version of Go do not count. Neither does a base image that equals
// baseImage, nor flags of go build that the Makefile has too.
func Check(out io.Writer, dir, baseImage string) error {
	text, err := os.ReadFile(filepath.Join(dir, "Dockerfile"))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	makefile, err := os.ReadFile(filepath.Join(dir, "Makefile"))
	if err != nil {
		return err
	}

	record, err := os.ReadFile(filepath.Join(dir, recordFile))
	if errors.Is(err, fs.ErrNotExist) {
		_, err := fmt.Fprintf(out, "warning: make image does not use the Dockerfile, and without %s cannot tell whether you have edited it. "+
			"If you have, use make docker-buildx.\n", recordFile)
		return err
	}
	if err != nil {
		return err
	}
	unedited, err := uneditedDockerfile(string(record))
	if err != nil {
		return fmt.Errorf("%s is damaged: %w; restore it from version control", recordFile, err)
	}

	own, scaffold := instructions(string(text)), instructions(unedited)
	for i, instruction := range own {
		for _, original := range scaffold {
			isGoStage := fromAnyGo.MatchString(original)
			hasBaseImage := strings.HasPrefix(original, "FROM ") && !isGoStage && instruction == "FROM "+baseImage
			hasGoImage := isGoStage && fromAnyGo.MatchString(instruction)
			if hasGoImage || hasBaseImage || buildsLike(instruction, original, string(makefile)) {
				own[i] = original
			}
		}
	}
	if slices.Equal(own, scaffold) {
		return nil
	}

	return fmt.Errorf("make image does not use the Dockerfile, so the image would lack your edits:\n%s"+
		"Build it with make docker-buildx instead, also in .github/workflows/release.yml.\n"+
		"For another base image, you can set BASE_IMAGE to the same one. If you do not need the Dockerfile, delete it",
		describeEdits(own, scaffold))
}

// instructions returns the instructions of a Dockerfile, each on one line with single spaces.
func instructions(text string) (all []string) {
	var words []string
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}

		line, isContinued := strings.CutSuffix(line, `\`)
		words = append(words, strings.Fields(line)...)
		if !isContinued {
			all = append(all, strings.Join(words, " "))
			words = nil
		}
	}
	if len(words) > 0 {
		all = append(all, strings.Join(words, " "))
	}
	return all
}

// buildsLike reports whether instruction is the go build of original, with the flags that make image
// has in makefile.
func buildsLike(instruction, original, makefile string) bool {
	own, unedited := goBuild.FindStringSubmatch(instruction), goBuild.FindStringSubmatch(original)
	if own == nil || unedited == nil {
		return false
	}
	before, flags, after := own[1], own[2], own[3]
	return before == unedited[1] && after == unedited[3] && strings.Contains(makefile, "go build "+flags+" -o $$dir/manager")
}

// describeEdits returns a line for each instruction that the user has added or removed.
func describeEdits(own, scaffold []string) string {
	var lines strings.Builder
	for _, instruction := range own {
		if !slices.Contains(scaffold, instruction) {
			fmt.Fprintf(&lines, "  added: %s\n", instruction)
		}
	}
	for _, instruction := range scaffold {
		if !slices.Contains(own, instruction) {
			fmt.Fprintf(&lines, "  removed: %s\n", instruction)
		}
	}

	if lines.Len() == 0 {
		return "  instructions are repeated, or in another order\n"
	}
	return lines.String()
}
