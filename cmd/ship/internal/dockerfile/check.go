// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package dockerfile

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// These instructions of the scaffold's Dockerfile have edits that make image can reproduce.
const (
	fromGo   = "FROM --platform=$BUILDPLATFORM docker.io/library/golang:1.26 AS build"
	fromBase = "FROM gcr.io/distroless/static:nonroot"

	beforeFlags = "RUN --mount=type=cache,target=/go/pkg/mod --mount=type=cache,target=/root/.cache/go-build " +
		"CGO_ENABLED=0 GOARCH=$TARGETARCH go build "
	afterFlags = " -o /manager ./cmd"
	build      = beforeFlags + "-trimpath -ldflags=-s" + afterFlags
)

// scaffold has the instructions of the Dockerfile that wherry new writes.
var scaffold = []string{
	fromGo, "ARG TARGETARCH", "ENV GOTOOLCHAIN=auto", "WORKDIR /src", "COPY . .", build,
	fromBase, "WORKDIR /", "COPY --from=build /manager /manager", "USER 65532:65532", `ENTRYPOINT ["/manager"]`,
}

// fromAnyGo matches the build stage with any version of Go, from any registry.
var fromAnyGo = regexp.MustCompile(`^FROM --platform=\$BUILDPLATFORM (\S+/)?golang[:@]\S+ AS build$`)

// Check returns an error if the Dockerfile in dir has edits that make image would ignore. baseImage
// is that target's BASE_IMAGE.
//
// Comments, white space and the version of Go do not count. Neither does a base image that equals
// baseImage, nor flags of go build that the Makefile has too.
func Check(dir, baseImage string) error {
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

	own := instructions(string(text))
	for i, instruction := range own {
		switch {
		case fromAnyGo.MatchString(instruction):
			own[i] = fromGo
		case instruction == "FROM "+baseImage:
			own[i] = fromBase
		case buildsLike(instruction, string(makefile)):
			own[i] = build
		}
	}
	if slices.Equal(own, scaffold) {
		return nil
	}

	return fmt.Errorf("make image does not use the Dockerfile, so the image would lack your edits:\n%s"+
		"Build it with make docker-buildx instead, also in .github/workflows/release.yml.\n"+
		"For another base image, you can set BASE_IMAGE to the same one. If you do not need the Dockerfile, delete it",
		describeEdits(own))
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

// buildsLike reports whether instruction is the scaffold's go build, with the flags that make image
// has in makefile.
func buildsLike(instruction, makefile string) bool {
	rest, hasPrefix := strings.CutPrefix(instruction, beforeFlags)
	flags, hasSuffix := strings.CutSuffix(rest, afterFlags)
	return hasPrefix && hasSuffix && strings.Contains(makefile, "go build "+flags+" -o $$dir/manager")
}

// describeEdits returns a line for each instruction that the user has added or removed.
func describeEdits(own []string) string {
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
