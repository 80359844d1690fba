// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package project

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/wherry-dev/wherry/internal/testbuild"
	"github.com/wherry-dev/wherry/test/operatortest/internal/process"
)

// helpTimeout limits a program that ignores --help.
const helpTimeout = 30 * time.Second

// fitsScaffold reports whether the rendered manifests work without what is done only for a migrated
// project. If not, there is no need to ask the program for its flags.
func fitsScaffold(dir string, rendered []byte) bool {
	p, err := Parse(dir, rendered)
	if err != nil || p.Pod.Namespace == "" {
		return false
	}

	mustBeLeftOut := func(object *unstructured.Unstructured) bool {
		return isForPrometheus(object) && p.CRDSpec(object.GroupVersionKind().GroupKind()).Group == ""
	}
	return !slices.ContainsFunc(p.Objects, mustBeLeftOut)
}

// helpListsAddressFlags reports whether ./cmd prints each of addressFlags for --help.
func helpListsAddressFlags(ctx context.Context, dir string) bool {
	help, err := helpOf(ctx, dir)
	if err != nil {
		return false // the build of the operator explains what is wrong
	}

	for name := range addressFlags {
		if !strings.Contains(help, "-"+name) {
			return false
		}
	}
	return true
}

// helpOf returns what ./cmd prints for --help. The program gets neither the user's environment nor
// a kubeconfig. It has the tag of package testbuild but no settings, so it cannot create a manager.
func helpOf(ctx context.Context, dir string) (string, error) {
	tempDir, err := os.MkdirTemp("", "wherry-help")
	if err != nil {
		return "", err
	}
	defer func() { _ = os.RemoveAll(tempDir) }()

	tags, err := TestBuildFlag(ctx, dir)
	if err != nil {
		return "", err
	}
	file := filepath.Join(tempDir, "manager.exe") // Windows needs the suffix
	if _, err := process.Output(ctx, dir, "go", "build", "-buildvcs=false", tags, "-o", file, "./cmd"); err != nil {
		return "", err
	}

	ctx, cancel := context.WithTimeout(ctx, helpTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, file, "--help")
	cmd.Dir = tempDir
	cmd.Env = []string{"HOME=" + tempDir, "USERPROFILE=" + tempDir, "KUBECONFIG=" + os.DevNull}
	cmd.WaitDelay = process.OutputDelay
	help, _ := cmd.CombinedOutput() // some libraries exit with status 2 after the help
	return string(help), nil
}

// TestBuildFlag returns the flag for go build that adds the tag of package testbuild. The flag
// replaces one in GOFLAGS, so it repeats the tags from there.
func TestBuildFlag(ctx context.Context, dir string) (string, error) {
	const format = `{{range context.BuildTags}}{{.}},{{end}}`
	ownTags, err := process.Output(ctx, dir, "go", "list", "-buildvcs=false", "-f", format, "errors")
	return "-tags=" + strings.TrimSpace(string(ownTags)) + testbuild.Tag, err
}
