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

// measureSecrets measures what a cache of large Secrets keeps, and its peak while it lists them without a stream.
func measureSecrets(b *bench) (results []result, err error) {
	c, err := b.cluster(0)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, b.stopCluster()) }() // no other row wants these Secrets
	for batch := range appliedSecrets / 500 {                  // each has a time limit of its own
		err = c.forEach(500, func(ctx context.Context, i int) error { return c.Create(ctx, appliedSecret(batch*500+i), user) })
		if err != nil {
			return nil, err
		}
	}
	for _, way := range []struct {
		name string
		args []string
	}{
		{"5,000 applied Secrets of 20 kB", nil},
		{"only their metadata, without annotations", []string{"-metadata"}},
	} {
		more, err := inTurns(way.name, min(b.rounds, 3), compat, upstream, func(lib library) (figures probe.Figures, err error) {
			path, err := b.build("secrets", lib)
			if err != nil {
				return nil, err
			}
			err = c.run(path, way.args, func(p process) (err error) {
				figures, err = p.report()
				return err
			})
			return figures, err
		})
		if err != nil {
			return nil, err
		}
		results = append(results, more...)
	}
	return results, nil
}

// appliedSecret returns a Secret with a copy of its data in the annotation of kubectl apply.
func appliedSecret(i int) *corev1.Secret {
	text := strings.Repeat("x", secretBytes)
	return &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: metav1.NamespaceDefault, Name: fmt.Sprint("applied-", i),
			Annotations: map[string]string{corev1.LastAppliedConfigAnnotation: text},
		},
		StringData: map[string]string{"value": text},
	}
}
