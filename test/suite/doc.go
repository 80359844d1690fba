// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Command suite runs the tests of all modules, several packages at once. It prints the output of go test, and the name of a running
// test if there is no output for some time; in a terminal, that is one line that is updated. At the end, it prints the times of each
// job, the number of skipped tests for each reason, and for each failed test its reason and the command to run it alone.
// The short form prints the times only with -times. With -flags=-v, the suite prints the times and the output of each test.
//
//	suite                      the short form of the tests, as in make test
//	suite -gate                what .ci/run adds to that, as in make test-gate
//	suite -stock [-oldest]     the integration tests on stock servers, as in make test-stock
//	suite -long                long forms, the race detector and the remaining packages, as in make test-long
//	suite -long -part PART     those of one part of .ci/full
//	suite -before-long         the short form without the packages of -long, as in .ci/full
//	suite -all                 all tests, as in make test-all
//	suite [-long | -all] [-run TEST] PACKAGE...
//	                           only these packages, such as ./cache
//
// It builds the API server only if a selected package imports envtest. It fails if no test is selected, or if -run selects
// only skipped tests.
// With -n, it prints the plan and runs nothing. The table in table.go says how each package is tested.
//
// In the root module, go test reuses results as usual. Elsewhere, only the short form reuses them, and only while the whole checkout,
// the settings and the API server are unchanged.
package main
