// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package versions has the verbs that replace one API version of a kind with another: add version, promote and retire.
//
// Of the versions of a kind, one is stored: the API server keeps its objects in it, and the project's code uses it. One is the hub, which
// all others are converted to and from. The first version stays the hub until it is retired, so that no conversion has to be rewritten
// when another is promoted.
package versions
