// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"errors"
	"fmt"
)

// measureGrowth shows how Wherry's costs scale, by comparing it with itself at ten times as many
// resources. The operator uses Apply with SkipUnchangedWrites, because that exercises the most
// parts of the library.
func measureGrowth(b *bench) (_ []result, err error) {
	largeSize := 10 * b.resources
	small := &operator{lib: compat, skipsUnchanged: true}
	large := &operator{lib: compat, skipsUnchanged: true}

	// A bench runs one cluster at a time, so the large cluster needs a copy of b.
	largeBench := *b
	largeBench.running = nil
	defer func() { err = errors.Join(err, largeBench.stopCluster()) }()
	if err := apply.prepare(&largeBench, largeSize, large); err != nil {
		return nil, err
	}
	if err := apply.prepare(b, b.resources, small); err != nil {
		return nil, err
	}

	// Run both sizes at the same time, so that they see the same conditions. Whenever kube-apiserver
	// allocates a Service address, it counts all the others. In the large cluster, this quadratic work
	// slows down anything that shares its cores, and lasts for minutes, long enough for the machine's
	// speed to drift.
	if err := repeatDuring(large.createObjects, small.createObjects); err != nil {
		return nil, err
	}
	if err := errors.Join(small.cluster.reportRollouts(), large.cluster.reportRollouts()); err != nil {
		return nil, err
	}
	if err := restartInTurns(min(b.rounds, 3), small, large); err != nil {
		return nil, err
	}

	name := fmt.Sprintf("Wherry, %d against %d resources", largeSize, b.resources)
	return large.compare(name, small), nil
}

// repeatDuring calls long once, and meanwhile calls short over and over until long has returned or
// short fails. It calls short at least once, and waits for both.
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
