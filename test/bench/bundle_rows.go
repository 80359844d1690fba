// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"encoding/pem"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/test/bench/internal/probe"
	"github.com/wherry-dev/wherry/test/bench/internal/workload"
)

const (
	bundleCopies = 300
	bundleBytes  = 200_000
	// certificateBytes is the approximate size of a root certificate before PEM encoding.
	certificateBytes = 1100
	// projectMemoryLimit is the Go memory limit that a project from wherry new derives from its
	// container's limit of 128 MiB.
	projectMemoryLimit = "GOMEMLIMIT=128000000"

	bundleTitle = "200 kB of certificates in each of 300 namespaces"
)

// measureBundle measures an operator with many large children: it copies a ConfigMap of
// certificates, the bundle, into hundreds of namespaces. It compares keep.Children with
// hand-written code on controller-runtime.
func measureBundle(b *bench, c *cluster) ([]result, error) {
	ours, theirs := bundleWithKeep(), bundleByHand()
	if err := copyBundleOnce(b, c, ours, theirs); err != nil {
		return nil, err
	}
	return compare(bundleTitle, ours.runs, theirs.runs), nil
}

// measureBundleSettings is like measureBundle, but with non-default cache settings for Wherry: once
// with the ConfigMaps stored decoded, and once without caching them at all.
func measureBundleSettings(b *bench, c *cluster) ([]result, error) {
	decoded, uncached, theirs := bundleWithKeep(notPacked.args...), bundleWithKeep("-uncached"), bundleByHand()
	if err := copyBundleOnce(b, c, decoded, theirs, uncached); err != nil {
		return nil, err
	}
	return slices.Concat(
		compare(bundleTitle+": "+notPacked.title, decoded.runs, theirs.runs),
		compare(bundleTitle+": DisableFor", uncached.runs, theirs.runs),
	), nil
}

func bundleWithKeep(args ...string) *program {
	return &program{name: "bundle,slim", lib: native, args: args, env: []string{projectMemoryLimit}}
}

func bundleByHand() *program {
	return &program{name: "bundle", lib: upstream, env: []string{projectMemoryLimit}}
}

// copyBundleOnce sets up the cluster and measures each operator. It doesn't repeat the runs,
// because each one writes 120 MB to the server.
func copyBundleOnce(b *bench, c *cluster, operators ...*program) error {
	if err := c.createBundleInputs(); err != nil {
		return err
	}

	for _, operator := range operators {
		if err := copyBundle(b, c, operator); err != nil {
			return err
		}
	}
	return nil
}

// createBundleInputs creates the App, its bundle and the namespaces, and takes the snapshot that
// reset restores.
func (c *cluster) createBundleInputs() error {
	err := c.forEach(bundleCopies, func(ctx context.Context, i int) error {
		labels := map[string]string{workload.WantsBundle: "true"}
		return c.Create(ctx, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: workload.TenantName(i), Labels: labels}})
	})
	if err != nil {
		return err
	}

	ctx, cancel := c.stepContext()
	defer cancel()
	if err := errors.Join(c.create(ctx, 0), c.Create(ctx, newBundle(0), user)); err != nil {
		return err
	}
	c.untouched, err = c.env.Snapshot(ctx)
	return err
}

// copyBundle appends one measurement to operator.runs, in which a single operator process creates
// all the copies and then updates them with new certificates.
func copyBundle(b *bench, c *cluster, operator *program) error {
	path, err := b.build(operator.name, operator.lib)
	if err != nil {
		return err
	}
	if err := c.reset(); err != nil {
		return err
	}

	ctx, cancel := c.stepContext()
	defer cancel()
	first, renewed := newBundle(0), newBundle(1)
	if err := c.Get(ctx, client.ObjectKeyFromObject(first), first); err != nil {
		return err
	}

	err = c.runWithEnv(path, operator.args, operator.env, func(p process) error {
		if _, err := awaitCopies(p, first); err != nil {
			return err
		}
		if err := c.Update(ctx, renewed, user); err != nil {
			return err
		}
		figures, err := awaitCopies(p, renewed)
		operator.runs = append(operator.runs, figures)
		return err
	})
	if err != nil {
		return err
	}
	return c.verifyCopies(ctx, renewed)
}

// awaitCopies waits until the operator has copied this version of the bundle to all namespaces, and
// returns the resources that it has used since it started.
func awaitCopies(p process, bundle *corev1.ConfigMap) (probe.Figures, error) {
	if _, err := fmt.Fprintln(p.input, bundle.ResourceVersion); err != nil {
		return nil, err
	}
	return p.report()
}

// verifyCopies checks that every copy is up to date, so that an operator can't look cheap by
// leaving work undone.
func (c *cluster) verifyCopies(ctx context.Context, bundle *corev1.ConfigMap) error {
	var copies corev1.ConfigMapList
	if err := c.List(ctx, &copies, client.MatchingFields{"metadata.name": workload.BundleCopy}); err != nil {
		return err
	}

	if len(copies.Items) != bundleCopies {
		return fmt.Errorf("the bundle has %d copies, want %d", len(copies.Items), bundleCopies)
	}
	for _, child := range copies.Items {
		if !maps.Equal(child.Data, bundle.Data) {
			return fmt.Errorf("the copy in %s is out of date", child.Namespace)
		}
	}
	return nil
}

// newBundle returns the ConfigMap to copy. Its certificates are seeded random bytes, so they
// compress no better than real ones.
func newBundle(seed byte) *corev1.ConfigMap {
	random := rand.NewChaCha8([32]byte{seed})
	var text []byte
	for len(text) < bundleBytes {
		block := &pem.Block{Type: "CERTIFICATE", Bytes: make([]byte, certificateBytes)}
		_, _ = random.Read(block.Bytes) // never fails
		text = append(text, pem.EncodeToMemory(block)...)
	}

	return &corev1.ConfigMap{
		ObjectMeta: metav1.ObjectMeta{Namespace: workload.NewApp(0).Namespace, Name: workload.Bundle},
		Data:       map[string]string{"ca.crt": string(text)},
	}
}
