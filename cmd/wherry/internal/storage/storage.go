// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package storage migrates all objects of a CRD to the CRD's storage version, so that older
// versions can be removed.
//
// If the cluster runs Kubernetes' storage version migrator, the package asks it to rewrite the
// objects. Otherwise, it sends each object an empty patch, which makes the API server store the
// object again.
//
// The objects' managed fields and their dependents' owner references also refer to a version, and
// would break when it is removed, so both are updated to the storage version too.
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
	// requestLimit is the timeout for a single request. It exceeds the API server's webhook timeout.
	requestLimit = time.Minute

	// requestsPerSecond limits the load on the cluster, where each write also triggers the operator
	// and its webhooks.
	requestsPerSecond = 100

	// progressPeriod is the minimum interval between two progress messages.
	progressPeriod = 5 * time.Second
)

// Options specify what to migrate and how long to wait.
type Options struct {
	// CRD is the name of the CustomResourceDefinition.
	CRD string
	// Version, if set, is the storage version that the CRD must have.
	Version string
	// Timeout limits the whole migration. Kubernetes' migrator may use up to half of it.
	Timeout time.Duration
	// Settle is how long to wait before rewriting objects, so that all API servers notice a storage
	// version that was just deployed. There is no wait if storedVersions lists only one version.
	Settle time.Duration
	// MigratorStart is how long to wait for Kubernetes' migrator to start. The limit is needed because
	// a cluster may serve the migrator's API without running its controller.
	MigratorStart time.Duration
}

// Result describes a completed migration.
type Result struct {
	// Kind is the kind of the objects.
	Kind string
	// Old lists the versions that the CRD still defines but is phasing out: those that were previously
	// used for storage, are deprecated, or are not served.
	Old []string
}

// A migration holds the state of a single Migrate call.
type migration struct {
	Options
	out       io.Writer
	printedAt time.Time // when progress was last printed
	host      string
	raw       rest.Interface
	objects   dynamic.Interface
	metadata  metadata.Interface
	crd       *definition // as it was at the start
}

// Migrate rewrites all objects of a CRD in its storage version, and then removes the other versions
// from status.storedVersions. It prints its progress to out. It is safe to repeat after a failure,
// and does not change the spec or status of any object.
func Migrate(ctx context.Context, out io.Writer, config *rest.Config, o Options) (Result, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, o.Timeout,
		fmt.Errorf("not finished after %v: run the command again with a longer --timeout", o.Timeout))
	defer cancel()

	m := &migration{Options: o, out: out, printedAt: time.Now(), host: config.Host}
	if err := m.connect(config); err != nil {
		return Result{}, err
	}
	if err := m.run(ctx); err != nil {
		return Result{}, withCause(ctx, err)
	}

	return Result{
		Kind: m.crd.Spec.Names.Kind,
		Old:  slices.DeleteFunc(m.crd.versions(), func(v string) bool { return !m.crd.isOld(v) }),
	}, nil
}

// withCause returns the error to report for a failed run. After a timeout or Ctrl-C, err usually
// just says that a request was aborted, so withCause returns the context's cause instead. If err
// lists objects that could not be written, it returns both, because a longer timeout would not fix
// those objects.
func withCause(ctx context.Context, err error) error {
	switch {
	case ctx.Err() == nil:
		return err
	case errors.Is(err, errNotWritten):
		return fmt.Errorf("%w\nBefore that, %w", context.Cause(ctx), err)
	default:
		return context.Cause(ctx)
	}
}

// connect creates the migration's clients, which share one HTTP client.
func (m *migration) connect(config *rest.Config) error {
	config = dynamic.ConfigFor(config)
	config.Timeout, config.QPS, config.Burst = requestLimit, requestsPerSecond, requestsPerSecond
	config.WarningHandler = rest.NoWarnings{} // each request for a deprecated version would warn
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

// run performs the migration. It reduces storedVersions only after every other step has succeeded.
func (m *migration) run(ctx context.Context) (err error) {
	if m.crd, err = m.readDefinition(ctx); err != nil {
		return err
	}

	version := m.crd.storageVersion()
	switch {
	case m.Version != "" && m.Version != version:
		return fmt.Errorf("the cluster at %s stores %s as %s, but the project's storage version is %s: deploy the project first",
			m.host, m.CRD, version, m.Version)
	case !slices.Contains(m.crd.servedVersions(), version):
		return fmt.Errorf("the CRD %s does not serve its storage version %s: serve it first", m.CRD, version)
	}
	m.say("%s at %s: the storage version is %s, and storedVersions is [%s].",
		m.CRD, m.host, version, strings.Join(m.crd.Status.StoredVersions, " "))

	// Use Kubernetes' migrator only if storedVersions lists an old version. If it lists none, the
	// objects are still rewritten below, because an earlier run of the migrator may have removed the
	// old version from the list even though it failed.
	alreadyStored := false
	if len(m.crd.Status.StoredVersions) > 1 {
		if err := sleep(ctx, m.Settle); err != nil {
			return err
		}
		alreadyStored = migrator{m}.ask(ctx)
	}

	if err := m.rewriteObjects(ctx, alreadyStored); err != nil {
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
	m.printedAt = time.Now()
	_, _ = fmt.Fprintf(m.out, format+"\n", args...)
}

// progress is like say, but prints nothing within progressPeriod of the previous message.
func (m *migration) progress(format string, args ...any) {
	if time.Since(m.printedAt) >= progressPeriod {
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
