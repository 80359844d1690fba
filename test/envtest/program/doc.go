// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package program finds the API server program that tests run against. It
// downloads the program if there is none yet, and builds it where there is none to
// download, for which it needs Go and a module proxy, nothing else.
//
// The program is the one that the environment variable WHERRY_APISERVER names, or
// one in the user's cache folder, under wherry/VERSION for a released version and
// under a folder of its own for each working tree: several versions lie side by
// side. Whatever is missing, half made or out of date is made under a lock, while
// other processes wait.
//
// A release records its address and the checksums of its binaries in this package.
// Without such a record, no binary is downloaded unless WHERRY_PREBUILT names
// another place: an http or https address, or an absolute path. There a folder for
// each version, or for each state of a working tree, has the programs and their
// checksums:
//
//	v0.10.0/apiserver-linux-amd64.gz
//	v0.10.0/checksums.txt
//
// BuildFor fills such a place. So a team can share its own binaries: build them with
//
//	go run github.com/wherry-dev/wherry/test/envtest/build -prebuilt /srv/wherry linux/amd64 darwin/arm64
//
// or with make prebuilt in Wherry's clone, and set WHERRY_PREBUILT to /srv/wherry, or to an https
// URL that serves this directory. To mirror a release, copy its files into a subdirectory with the
// name of its tag. A binary is verified against the checksums.txt beside it, so name only a
// location that you trust.
//
// A program is used only if it was built from the very
// source that a build would use, so a changed working tree is always built. A wrong
// checksum is an error. After a server's error or a broken connection the download
// is tried again, for 15 s; anything else that keeps a program from being downloaded
// is reported, and the program is built. WHERRY_PREBUILT=off always builds.
//
// An answer that is no gzip file, such as a sign-in page, counts as a missing program. A download
// waits ten seconds for a connection. Once connected, it waits through a minute of silence, because
// a proxy may be scanning the file.
//
// To build a released version its module is downloaded as the user's environment
// says (GOPROXY, GOPRIVATE, GONOSUMDB, GOFLAGS and so on); the build itself has no
// flags of the user's.
package program
