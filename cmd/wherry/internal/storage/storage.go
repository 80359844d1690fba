// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package storage has a cluster store all objects of a CRD in the CRD's storage version, so that older versions can be removed.
//
// Kubernetes' storage version migrator does the work where it runs. Otherwise each object gets a patch that changes nothing, which makes
// the API server store it again. Two more things name a version, and break when it is gone: the managed fields of the objects, and the
// owner references of their dependents. Both are moved to the storage version too.
package storage

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/metadata"
	"k8s.io/client-go/rest"
)

const (
	// requestLimit is longer than the API server waits for a webhook.
	requestLimit = time.Minute
	// requestsPerSecond leaves room for others: each write also wakes the operator and its webhooks.
	requestsPerSecond = 100
	// progressPeriod is the time between two lines of progress.
	progressPeriod = 5 * time.Second
)

// Options say what to migrate, and how long to wait.
type Options struct {
	// CRD is the name of the CustomResourceDefinition.
	CRD string
	// Version, if set, is the storage version that the CRD must have.
	Version string
	// Timeout limits the whole migration. Kubernetes' migrator gets half of it.
	Timeout time.Duration
	// Settle is how long API servers may take to notice a storage version that was just deployed.
	Settle time.Duration
	// MigratorStart is how long Kubernetes' migrator may take to begin. A server may have its API while nobody runs it.
	MigratorStart time.Duration
}

// Result describes a complete migration.
type Result struct {
	// Kind is the kind of the objects.
	Kind string
	// Old are the versions that the CRD still has, and that were stored or are deprecated or not served.
	Old []string
}

// A migration is one run for one CRD.
type migration struct {
	Options
	out      io.Writer
	reported time.Time // when progress was last printed
	host     string
	raw      rest.Interface
	objects  dynamic.Interface
	metadata metadata.Interface
	crd      *definition // as it was at the start
}

// Migrate has all objects of a CRD stored in its storage version, and then removes the other versions from status.storedVersions.
// It prints its progress to out. It can be repeated after a failure, and changes no spec or status of an object.
func Migrate(ctx context.Context, out io.Writer, config *rest.Config, o Options) (Result, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, o.Timeout, fmt.Errorf("not finished after %v: run the command again with a longer --timeout", o.Timeout))
	defer cancel()
	m := &migration{Options: o, out: out, reported: time.Now(), host: config.Host}
	if err := m.connect(config); err != nil {
		return Result{}, err
	}
	if err := m.run(ctx); err != nil {
		if ctx.Err() != nil {
			err = context.Cause(ctx)
		}
		return Result{}, err
	}
	return Result{Kind: m.crd.Spec.Names.Kind, Old: slices.DeleteFunc(m.crd.versions(), func(v string) bool { return !m.crd.isOld(v) })}, nil
}

func (m *migration) connect(config *rest.Config) error {
	config = dynamic.ConfigFor(config)
	config.Timeout, config.QPS, config.Burst = requestLimit, requestsPerSecond, requestsPerSecond
	config.WarningHandler = rest.NoWarnings{} // about deprecated versions, once for each request
	client, err := rest.HTTPClientFor(config)
	if err != nil {
		return err
	}
	var errs [3]error
	m.raw, errs[0] = rest.UnversionedRESTClientForConfigAndClient(config, client)
	m.objects, errs[1] = dynamic.NewForConfigAndClient(config, client)
	m.metadata, errs[2] = metadata.NewForConfigAndClient(config, client)
	return errors.Join(errs[:]...)
}

func (m *migration) run(ctx context.Context) (err error) {
	if m.crd, err = m.readDefinition(ctx); err != nil {
		return err
	}
	version := m.crd.storageVersion()
	switch {
	case m.Version != "" && m.Version != version:
		return fmt.Errorf("the cluster at %s stores %s as %s, and the project as %s: deploy the project first", m.host, m.CRD, version, m.Version)
	case !slices.Contains(m.crd.servedVersions(), version):
		return fmt.Errorf("the CRD %s does not serve its storage version %s: serve it first", m.CRD, version)
	}
	m.say("%s at %s: the storage version is %s, and storedVersions is [%s].", m.CRD, m.host, version, strings.Join(m.crd.Status.StoredVersions, " "))
	// If storedVersions has no old version, the objects are rewritten all the same: a failed migrator may have removed it.
	stored := false
	if len(m.crd.Status.StoredVersions) > 1 {
		if err := sleep(ctx, m.Settle); err != nil {
			return err
		}
		stored = migrator{m}.ask(ctx)
	}
	if err := m.rewriteObjects(ctx, stored); err != nil {
		return err
	}
	if err := rewriteDependents(ctx, m); err != nil {
		return err
	}
	if err := m.setStoredVersions(ctx); err != nil {
		return err
	}
	m.say("Every object is stored as %s, and storedVersions is [%[1]s].", version)
	return nil
}

func (m *migration) say(format string, args ...any) {
	m.reported = time.Now()
	_, _ = fmt.Fprintf(m.out, format+"\n", args...)
}

// progress is like say, but silent if the last line is recent.
func (m *migration) progress(format string, args ...any) {
	if time.Since(m.reported) >= progressPeriod {
		m.say(format, args...)
	}
}

func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}
