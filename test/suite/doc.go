// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Command suite runs the tests of all modules. It prints the output of go test, and the name of the running test if there is no
// output for some time; in a terminal, that is one line that is updated. At the end, it prints the failed tests and the command to
// run each of them alone.
//
//	suite                      the short form of the tests, as in make test
//	suite -long                long forms, the race detector and the remaining packages, as in make test-long
//	suite -before-long         the short form without the packages of -long, as in CI
//	suite -all                 all tests, as in make test-all
//	suite [-long | -all] [-run TEST] PACKAGE...
//	                           only these packages, such as ./cache
//
// With -n, it prints the plan and runs nothing. The table in table.go says how each package is tested.
package main
