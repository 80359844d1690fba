// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/test/bench/internal/probe"
)

const (
	appliedSecrets = 5000
	secretBytes    = 20_000
)

// measureSecrets measures the heap of a cache of large Secrets, and its peak memory while it
// loads them with an ordinary list request.
func measureSecrets(b *bench) (results []result, err error) {
	c, err := b.cluster(0)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, b.stopCluster()) }() // no other row wants these Secrets
	if err := c.createAppliedSecrets(); err != nil {
		return nil, err
	}

	variants := []struct {
		name string
		args []string
	}{
		{name: "5,000 applied Secrets of 20 kB"},
		{name: "only their metadata, without annotations", args: []string{"-metadata"}},
	}
	for _, variant := range variants {
		measure := func(lib library) (probe.Figures, error) {
			return b.measureProgram(c, "secrets", lib, variant.args...)
		}
		more, err := inTurns(variant.name, min(b.rounds, 3), compat, upstream, measure)
		if err != nil {
			return nil, err
		}
		results = append(results, more...)
	}
	return results, nil
}

// createAppliedSecrets fills the cluster with large Secrets. It creates them in batches, so that no
// single forEach call runs into its timeout.
func (c *cluster) createAppliedSecrets() error {
	const batchSize = 500
	for first := 0; first < appliedSecrets; first += batchSize {
		err := c.forEach(batchSize, func(ctx context.Context, i int) error {
			return c.Create(ctx, appliedSecret(first+i), user)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// appliedSecret returns a Secret with a copy of its data in an annotation, as kubectl apply would
// leave it.
func appliedSecret(i int) *corev1.Secret {
	text := strings.Repeat("x", secretBytes)
	return &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{
			Namespace:   metav1.NamespaceDefault,
			Name:        fmt.Sprint("applied-", i),
			Annotations: map[string]string{corev1.LastAppliedConfigAnnotation: text},
		},
		StringData: map[string]string{"value": text},
	}
}
