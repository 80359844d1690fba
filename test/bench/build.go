// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// A library is the framework that a measured program is built with: controller-runtime, or Wherry
// in one of two ways.
type library string

const (
	upstream library = "controller-runtime"
	compat   library = "wherry-compat" // Wherry, by a replace line
	native   library = "wherry"        // Wherry, by its own import paths
)

// build compiles a program from the programs directory, unless it is already built, and returns the
// path of the stripped binary. Build tags may follow the name, as in "operator,project".
func (b *bench) build(name string, lib library) (string, error) {
	path := filepath.Join(b.dir, name+"-"+string(lib))
	if _, err := os.Stat(path); err == nil {
		return path, nil
	}
	_, err := b.compile(name, lib, path)
	return path, err
}

// compile runs go build, with env added to its environment.
func (b *bench) compile(name string, lib library, path string, env ...string) (*os.ProcessState, error) {
	name, tags, _ := strings.Cut(name, ",")
	flags, err := b.flagsFor(name, lib)
	if err != nil {
		return nil, err
	}

	cmd := exec.Command("go", "build", "-ldflags=-s -w", "-tags="+tags, "-o", path)
	cmd.Args = append(cmd.Args, flags...)
	cmd.Args = append(cmd.Args, "./programs/"+name)
	cmd.Env = append(os.Environ(), env...)
	if out, err := cmd.CombinedOutput(); err != nil {
		return nil, fmt.Errorf("build %s on %s: %w: %s", name, lib, err, out)
	}
	return cmd.ProcessState, nil
}

// flagsFor returns the go command's flags for building a program on lib. The programs are written
// for controller-runtime, so the other libraries need flags that redirect their imports.
func (b *bench) flagsFor(name string, lib library) ([]string, error) {
	switch lib {
	case compat:
		return replaceModule(b.dir)
	case native:
		return replaceImports(b.dir, name)
	}
	return nil, nil
}

// replaceModule writes a go.mod into dir that replaces controller-runtime with Wherry's compat
// module, and returns the flags to build with it.
func replaceModule(dir string) ([]string, error) {
	mod, modErr := os.ReadFile("go.mod")
	sum, sumErr := os.ReadFile("go.sum")
	if err := errors.Join(modErr, sumErr); err != nil {
		return nil, err
	}

	mod = append(mod, "\nreplace sigs.k8s.io/controller-runtime => ../../compat\n"...)
	name := filepath.Join(dir, "compat")
	err := errors.Join(os.WriteFile(name+".mod", mod, 0o600), os.WriteFile(name+".sum", sum, 0o600))
	return []string{"-mod=mod", "-modfile=" + name + ".mod"}, err
}

const theirPath, ourPath = "sigs.k8s.io/controller-runtime", "github.com/wherry-dev/wherry"

// ourImports translates the programs' import paths. The first match wins.
var ourImports = strings.NewReplacer(
	theirPath+"/pkg/handler", ourPath+"/controller/handler",
	theirPath+"/pkg/reconcile", ourPath+"/controller/reconcile",
	theirPath+"/pkg/healthz", ourPath+"/manager/healthz",
	theirPath+"/pkg/metrics", ourPath+"/manager/metrics",
	theirPath+"/pkg/log", ourPath+"/client/log",
	theirPath+"/pkg", ourPath,
	theirPath, ourPath,
)

// replaceImports copies a program's files into dir, rewriting their imports to Wherry's paths, and
// returns the flags that make go build use the copies.
func replaceImports(dir, name string) ([]string, error) {
	files, err := filepath.Glob(filepath.Join("programs", name, "*.go"))
	if err != nil {
		return nil, err
	}

	copies := map[string]string{}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			return nil, err
		}
		copies[file] = filepath.Join(dir, filepath.Base(file))
		if err := os.WriteFile(copies[file], []byte(ourImports.Replace(string(text))), 0o600); err != nil {
			return nil, err
		}
	}

	overlay := filepath.Join(dir, "overlay.json")
	text, err := json.Marshal(struct{ Replace map[string]string }{copies})
	if err != nil {
		return nil, err
	}
	return []string{"-overlay=" + overlay}, os.WriteFile(overlay, text, 0o600)
}
