// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Command sizes prints the lines of code in each part of Wherry and of controller-runtime, for the
// table in the README. make sizes runs it in the directory test.
//
// It counts the lines of Go files that contain more than space and comments, for all platforms.
// Tests, test data and generated files don't count. A part consists of the public packages in its
// directories, and the internal packages that they import. An internal package that several parts
// import counts once, for the first of them.
package main

import (
	"encoding/json"
	"fmt"
	"log"
	"os"
	"os/exec"
	"text/tabwriter"
)

const (
	core      = "the core library"
	helpers   = "keep and external"
	commands  = "the commands"
	testTools = "the test tools"

	notShipped = "" // examples, aliases and the maintainers' tools
)

var parts = []string{core, helpers, commands, testTools}

var wherry = layout{
	module: "github.com/wherry-dev/wherry",
	partByDir: map[string]string{
		".":                           core,
		"controller/keep":             helpers,
		"controller/external":         helpers,
		"cmd":                         commands,
		"cache/informertest":          testTools,
		"client/fake":                 testTools,
		"client/interceptor":          testTools,
		"client/servertest":           testTools,
		"controller/controllertest":   testTools,
		"manager/leaderelection/fake": testTools,
		"test/apiserver":              testTools,
		"test/envtest":                testTools,
		"test/fault":                  testTools,
		"test/operatortest":           testTools,
		"compat":                      notShipped,
		"examples":                    notShipped,
		"test":                        notShipped,

		"controller/keep/internal/keeptest": notShipped,
	},
}

var controllerRuntime = layout{
	module: "sigs.k8s.io/controller-runtime",
	partByDir: map[string]string{
		".":                             core,
		"pkg/cache/informertest":        testTools,
		"pkg/client/fake":               testTools,
		"pkg/client/interceptor":        testTools,
		"pkg/controller/controllertest": testTools,
		"pkg/envtest":                   testTools,
		"pkg/leaderelection/fake":       testTools,
		"examples":                      notShipped,
		"hack":                          notShipped,
	},
}

func main() {
	log.SetFlags(0)
	if err := run(); err != nil {
		log.Fatal(err)
	}
}

func run() error {
	ours, err := wherry.measure(os.DirFS(".."))
	if err != nil {
		return fmt.Errorf("measure Wherry: %w", err)
	}
	upstream, err := downloadControllerRuntime()
	if err != nil {
		return fmt.Errorf("download controller-runtime: %w", err)
	}
	theirs, err := controllerRuntime.measure(os.DirFS(upstream.Dir))
	if err != nil {
		return fmt.Errorf("measure controller-runtime: %w", err)
	}

	text := "lines of code\tWherry\tcontroller-runtime " + upstream.Version + "\n"
	for _, part := range parts {
		text += fmt.Sprintf("%s\t%d\t%d\n", part, ours[part], theirs[part])
	}
	table := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)
	if _, err := fmt.Fprint(table, text); err != nil {
		return err
	}
	return table.Flush()
}

// A download is a module in Go's module cache.
type download struct{ Version, Dir string }

// downloadControllerRuntime returns the version that the benchmarks compare Wherry with.
func downloadControllerRuntime() (download, error) {
	cmd := exec.Command("go", "-C", "bench", "mod", "download", "-json", controllerRuntime.module)
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return download{}, fmt.Errorf("%w\n%s", err, out) // with -json, the reason is in the output
	}

	var module download
	err = json.Unmarshal(out, &module)
	return module, err
}
