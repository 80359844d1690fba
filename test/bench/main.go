// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"regexp"
	"time"

	"github.com/go-logr/logr"
	theirlog "sigs.k8s.io/controller-runtime/pkg/log"

	ourlog "github.com/wherry-dev/wherry/client/log"
)

// defaultResources is the size of the published figures.
const defaultResources = 1500

// bench has the settings of a run, and what its rows share.
type bench struct {
	rounds, resources int
	profiles          string
	dir               string // temporary
	running           *cluster
}

func main() {
	ourlog.SetLogger(logr.Discard())
	theirlog.SetLogger(logr.Discard())
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "bench: "+err.Error())
		os.Exit(1)
	}
}

func run(args []string) error {
	flags := flag.NewFlagSet("bench", flag.ExitOnError)
	var to report
	flags.StringVar(&to.json, "json", "", "write all results to this JSON `FILE`")
	flags.StringVar(&to.table, "table", "", "write tables of the main results to this `PAGE`, between its two marked lines")
	flags.StringVar(&to.all, "all", "", "write tables of the other results to this `PAGE`, between its two marked lines")
	flags.StringVar(&to.readme, "readme", "", "write a table of the most important results to this `PAGE`, between its two marked lines")
	flags.StringVar(&to.chart, "chart", "", "draw the most important results into this SVG `FILE`")
	from := flags.String("from", "", "measure nothing; take the results from this JSON `FILE`")
	flags.BoolVar(&to.keep, "keep", false, "keep the results in the JSON file for rows that are not measured")
	only := flags.String("only", "", "measure only rows whose name matches this `REGEXP`; "+
		"some run only then, as README.md says. The rows are "+rowNames())
	var b bench
	flags.IntVar(&b.rounds, "rounds", 9, "how often each library does short work; the result is the median")
	flags.IntVar(&b.resources, "resources", defaultResources, "the number of custom resources, at least 15; the rows CreateOrUpdate and Apply take a third, and growth compares with ten times as many")
	flags.StringVar(&b.profiles, "profiles", "", "write CPU and heap profiles of each phase of the operator's last runs to this `FOLDER`, which distorts the figures")
	_ = flags.Parse(args) // exits after an error
	if flags.NArg() > 0 {
		return fmt.Errorf("unexpected argument %q: there are only flags, see -h", flags.Arg(0))
	}
	pick, err := regexp.Compile(*only)
	if err != nil {
		return fmt.Errorf("-only: %w", err)
	}
	if b.rounds < 1 {
		return fmt.Errorf("-rounds %d: at least one round is needed", b.rounds)
	}
	if least := churnShare * wastefulShare; b.resources < least {
		return fmt.Errorf("-resources %d: at least %d are needed", b.resources, least)
	}
	if err := to.check(); err != nil {
		return err
	}
	if *from != "" {
		results, err := readResults(*from)
		if err != nil {
			return err
		}
		return to.write(results)
	}
	results, err := b.measure(pick, *only != "")
	if err != nil {
		return err
	}
	if results, err = to.merge(results, rows()); err != nil {
		return err
	}
	return to.write(results)
}

// measure runs the rows whose names match pick, and prints their results. Rows with onDemand run only if named is true.
func (b *bench) measure(pick *regexp.Regexp, named bool) (results []result, err error) {
	if b.profiles != "" {
		if err := os.MkdirAll(b.profiles, 0o755); err != nil {
			return nil, err
		}
	}
	if b.dir, err = os.MkdirTemp("", "bench"); err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, b.stopCluster(), os.RemoveAll(b.dir)) }()
	if err := writeCertificate(b.dir); err != nil {
		return nil, fmt.Errorf("write the certificate for metrics: %w", err)
	}
	began := time.Now()
	fmt.Println(heading)
	for _, r := range rows() {
		if !r.matches(pick) || r.onDemand && !named {
			continue
		}
		fmt.Printf("== %s (at %s)\n", r.name, time.Since(began).Round(time.Second))
		got, err := r.measure(b)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", r.name, err)
		}
		for _, g := range got {
			g.Row, g.Setup = r.name, currentSetup()
			fmt.Println(g)
			results = append(results, g)
		}
	}
	if len(results) == 0 {
		return nil, fmt.Errorf("no row matches %q: the rows are %s", pick, rowNames())
	}
	return results, nil
}
