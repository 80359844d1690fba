// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Command bench compares the cost of Wherry and controller-runtime v0.25, and prints the ratios.
//
//	bench [-only REGEXP] [-resources N] [-rounds N] [-profiles FOLDER] [-keep] [-json FILE] [-table PAGE] [-readme PAGE] [-chart FILE]
//	bench -from FILE [-table PAGE] [-readme PAGE] [-chart FILE]
//
// The programs in the folder programs are written for controller-runtime. Each is built on both libraries, and the two run in turns on
// the embedded API server, so that changes in the speed of the machine affect both. Run it in its own folder, on Linux.
//
// Some rows run only if -only matches them. "More measurements" in README.md lists them. The row
// "growth" compares Wherry with itself: ten times the resources against -resources.
package main
