// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package readiness tests that keep.Ready agrees with kstatus, the readiness library of Flux and
// kpt. It is in this module so that Wherry's users do not depend on kstatus.
//
// Each case is a kind of workload plus a list of patches, each with the status that both libraries
// must report. Add cases to the table in TestKstatusAgrees, and use -run KstatusAgrees/KIND to
// rerun one.
package readiness
