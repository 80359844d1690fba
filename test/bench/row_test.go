// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"slices"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/test/bench/internal/probe"
	"github.com/wherry-dev/wherry/test/bench/internal/workload"
)

// inTurns measures the two sides alternately, and compares their medians.
func TestMediansOfTurns(t *testing.T) {
	const rounds, ourCost, theirCost = 3, 1.0, 10.0
	// Each measurement is multiplied by the next factor. If the sides alternate, ours measures
	// 9, 1 and 2, and theirs 10, 40 and 70.
	noise := []float64{9, 1, 1, 4, 2, 7}
	measure := func(cost float64) (probe.Figures, error) {
		factor := noise[0]
		noise = noise[1:]
		return probe.Figures{probe.Get: cost * factor}, nil
	}

	got, err := inTurns("pod", rounds, ourCost, theirCost, measure)
	if err != nil {
		t.Fatal(err)
	}

	want := []result{{Name: "pod", Unit: probe.Get, Ours: 2, Theirs: 40, Ratio: 0.05}}
	if !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

// An operator that skips work would look cheap, so the benchmark checks the cluster after each run.
func TestUndoneWorkIsFound(t *testing.T) {
	if err := reconciledState().check(); err != nil {
		t.Errorf("all work is done, but check returned %v", err)
	}

	defects := map[string]func(*state){
		"missing Service":         func(s *state) { s.services.Items = nil },
		"empty ConfigMap":         func(s *state) { s.configs.Items[0].Data = nil },
		"image not rolled out":    func(s *state) { s.apps.Items[0].Spec.Pod.Containers[0].Image = "new" },
		"generation not observed": func(s *state) { s.apps.Items[0].Generation++ },
		"wrong count of pods":     func(s *state) { s.pods.Items = nil },
	}
	for name, addDefect := range defects {
		s := reconciledState()
		addDefect(s)

		if err := s.check(); err == nil {
			t.Errorf("%s: check returned nil, want an error", name)
		}
	}
}

// reconciledState returns one App with a ready pod, whose children and status are up to date.
func reconciledState() *state {
	app := workload.NewApp(0)
	app.Status.ReadyPods = 1
	readyPod := workload.NewPods(0)[0]
	var deployment appsv1.Deployment
	deployment.Spec.Template.Spec = *app.Spec.Pod.DeepCopy()

	s := &state{}
	s.apps.Items = []workload.App{*app}
	s.pods.Items = []corev1.Pod{*readyPod}
	s.services.Items = []corev1.Service{{}}
	s.configs.Items = []corev1.ConfigMap{{Data: app.Spec.Config}}
	s.deployments.Items = []appsv1.Deployment{deployment}
	return s
}
