// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"errors"
	"fmt"
)

// measureGrowth compares Wherry with itself. It takes the style that uses all of the machinery.
func measureGrowth(b *bench) (_ []result, err error) {
	small, large := &operator{lib: compat, skipping: true}, &operator{lib: compat, skipping: true}
	larger := *b
	larger.running = nil
	defer func() { err = errors.Join(err, larger.stopCluster()) }()
	if err := apply.prepare(&larger, 10*b.resources, large); err != nil {
		return nil, err
	}
	if err := apply.prepare(b, b.resources, small); err != nil {
		return nil, err
	}
	// For each address that it gives to a Service, kube-apiserver counts all others. That quadratic work slows whatever shares
	// its cores, and lasts for minutes, in which the speed of a machine changes. So both sizes must run at the same time.
	if err := repeatDuring(large.createObjects, small.createObjects); err != nil {
		return nil, err
	}
	if err := errors.Join(small.cluster.reportRollouts(), large.cluster.reportRollouts()); err != nil {
		return nil, err
	}
	if err := restartInTurns(min(b.rounds, 3), small, large); err != nil {
		return nil, err
	}
	return large.compare(fmt.Sprintf("Wherry, %d against %d resources", 10*b.resources, b.resources), small), nil
}

// repeatDuring calls long once, and meanwhile short again and again, at least once and until it fails. It waits for both.
func repeatDuring(long, short func() error) error {
	ended := make(chan error)
	go func() { ended <- long() }()
	for {
		if err := short(); err != nil {
			fmt.Println("... a run has failed; waiting for the one beside it")
			return errors.Join(err, <-ended)
		}
		select {
		case err := <-ended:
			return err
		default:
		}
	}
}
