// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package failures tests that Wherry does no worse than controller-runtime when the API server or
// the network fails.
//
// # One case
//
// Each case is a script generated from a seed (generator_test.go). A script consists of
//
//   - the features of the server and the settings of the client,
//   - a workload: a small program that uses the cache, the client, leader election, events,
//     discovery, or all of them as an operator does,
//   - faults, which hit requests with error statuses, delays, hangs or broken connections, and
//   - incidents, which hit the server at a fixed time, such as a restart.
//
// Each library runs the script on the fake clock of testing/synctest, with its own in-memory
// server (server_test.go) behind a transport that injects the faults (network_test.go).
//
// The scripts also vary the configuration. In half of them, Wherry skips unchanged writes and
// forbidden namespaces, and uses FairBy. In a third, a load balancer closes connections without an
// error while the server is down.
//
// # The verdict
//
// There are no golden results: controller-runtime's run is the baseline. Instead of making
// assertions, a workload records when it reaches each of its goals, such as "is elected", and
// judge_test.go compares the two runs. A seed fails if Wherry
//
//   - reaches a goal more than a second later, or never,
//   - exits while controller-runtime carries on with a valid lease, or
//   - sends more than twice as many requests, not counting its cache's small live reads or anything
//     that it sends while controller-runtime is stuck in a request without a timeout.
//
// Both libraries wait for random intervals, so a difference may just be bad luck. A script that
// shows one is therefore rerun with different jitter, and the difference counts only if all of
// these hold:
//
//   - Wherry's best run is worse than controller-runtime's worst.
//   - Similar scripts seldom show the opposite.
//   - At least a quarter of the similar scripts show the same difference. This is not required for
//     an early exit.
//
// With -v, the test lists the differences that it put down to bad luck.
//
// # Where the libraries are treated differently
//
// A live read is a request that Wherry's cache sends to check an object on the server. Live reads
// are subject to the same faults as other requests, with two exceptions:
//
//   - They succeed after a write with an unknown outcome. Wherry can't tell whether the cache
//     reflects that write, so reads of the object would otherwise fail for as long as the server
//     does, whereas controller-runtime returns its cached, possibly stale object.
//   - They do not restart the server, because only one library's server would restart. Their
//     connection is reset instead.
//
// controller-runtime's cache is given an HTTP client whose Timeout spares open watches, like
// Wherry's. Otherwise it would recover faster in one case, by cutting off a watch that hangs.
//
// # Repeating a failure
//
// In test/bench:
//
//	go test ./failures                               # 1,000 seeds; 100 with -short
//	go test ./failures -v -seed 7                    # one seed, with its script and all requests
//	go test ./failures -first 5000 -seeds 9000       # other seeds
//	go test ./failures -run NeverWorse/cachedReads   # the seeds of one workload
//	go test ./failures -self                         # controller-runtime against itself must pass
//
// # Adding a workload
//
// Implement the workload interface, as election_test.go does. Then add a workloadKind for it to
// workloads, and its number of goals to goalsWithoutFaults.
//
// Changing the generator changes what every seed means, so when a seed finds a bug, add a dedicated
// test next to the code.
package failures
