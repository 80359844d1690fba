// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package failures tests that Wherry does no worse than controller-runtime when the API server or
// the network fails.
//
// # One case
//
// Each case is a script, which is generated from a seed (generator_test.go). A script has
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
// In half of the scripts, Wherry skips unchanged writes and forbidden namespaces, and uses FairBy.
// In a third, a load balancer closes connections without an error while the server is down.
//
// # The verdict
//
// There are no recorded results: controller-runtime's run is the expected result. A workload
// asserts nothing. It records when it reaches each of its goals, such as "is elected", and
// judge_test.go compares the two runs. A seed fails if Wherry
//
//   - reaches a goal more than a second later, or never,
//   - ends while controller-runtime goes on with a valid lease, or
//   - sends more than twice the requests. The small live reads of its cache do not count, nor does
//     what it sends while controller-runtime is stuck in a request without a time limit.
//
// Both libraries wait for random times. So a script that shows a difference is repeated with other
// jitter, and the difference counts only if Wherry's best run is worse than controller-runtime's
// worst. In similar scripts it must seldom be the other way round and, unless it is an early end,
// show in a quarter of them. -v lists the other differences as bad luck.
//
// # Where the libraries are treated differently
//
// A live read is a request with which Wherry's cache checks an object on the server. Live reads
// meet the same faults as other requests, with two exceptions:
//
//   - After a write with an unknown outcome, they succeed. Wherry then cannot know whether the
//     cache has that write, so a read of the object would fail while the server does.
//     controller-runtime returns its cached object, which may be outdated.
//   - They do not restart the server, because only one library's server would restart. Their
//     connection is reset instead.
//
// controller-runtime's cache gets an HTTP client whose Timeout spares open watches, as Wherry's
// does. Without that it would be quicker in one case: it would cut a watch that hangs.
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
// Implement the interface workload, as election_test.go does. Add a workloadKind for it to
// workloads, and its number of goals to goalsWithoutFaults.
//
// A change to the generator changes what each seed means. So a bug that a seed finds needs a test
// of its own, next to the code.
package failures
