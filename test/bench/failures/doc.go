// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package failures tests that Wherry does no worse than controller-runtime when the API server or the network fails.
//
// A seed decides a script: the features of the server, a workload (cache, client, election, events, discovery or a whole
// operator), and the statuses, error events, delays, hangs, cuts and restarts that it meets. Each library runs the script in
// virtual time, on a server in memory. A seed fails if Wherry
//
//   - reaches a goal of the workload more than a second later, or never,
//   - ends while controller-runtime goes on with a valid lease, or
//   - sends more than twice the requests, apart from the small live reads of its cache and what it sends while
//     controller-runtime is stuck in a request without a time limit.
//
// In half of the scripts, Wherry skips unchanged writes and forbidden namespaces, and uses FairBy. In a third, a balancer closes
// connections without an error while the server is down.
//
// Wherry's live reads, which controller-runtime does not send, meet the same faults as other requests, with two exceptions:
//
//   - After a write with an unknown outcome, they succeed. Wherry then cannot know whether the cache has that write, so a read of
//     the object fails while the server does. controller-runtime returns its cached object, which may be outdated.
//   - They do not restart the server, because only one library's server would restart. Their connection is reset instead.
//
// controller-runtime's cache gets an HTTP client whose Timeout spares open watches, as Wherry's does. Without that it would be
// quicker in one case: it would cut a watch that hangs.
//
// Both libraries wait for random times. So a script that shows a difference is repeated with other jitter, and the difference
// counts only if Wherry's best run is worse than controller-runtime's worst. In similar scripts it must seldom be the other
// way round and, unless it is an end, show in a quarter of them. -v lists the rest as bad luck.
//
// In test/bench:
//
//	go test ./failures                               # 1,000 seeds; 100 with -short
//	go test ./failures -v -seed 7                    # one seed, with its script and all requests
//	go test ./failures -first 5000 -seeds 9000       # other seeds
//	go test ./failures -run NeverWorse/cachedReads   # the seeds of one workload
//	go test ./failures -self                         # controller-runtime against itself, which must pass
//
// A change to the generator changes what each seed means. A bug that a seed finds needs a test of its own, next to the code.
package failures
