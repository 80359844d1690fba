// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package recovery

import (
	"fmt"
	"path"
	"runtime"
	"strings"
)

// maxFrames limits how many stack frames are searched for the location of a panic.
const maxFrames = 64

// placeOfPanic returns a string that identifies where user code panicked, so that repeats of one
// bug can be told from a new bug. It can find the calling goroutine's latest panic only while that
// panic's deferred calls are running. At any other time, panicked is false.
//
// The string lists the innermost run of stack frames that belong to user code. The panicking line
// alone would not be enough, because two callers of resource.MustParse are two separate bugs. The
// whole stack would be too specific, because Wherry can reach the same map function by several
// paths.
func placeOfPanic() (place string, panicked bool) {
	var callers [maxFrames]uintptr
	frames := runtime.CallersFrames(callers[:runtime.Callers(1, callers[:])])

	// Match on file paths, because an inlined closure is named after its caller's package.
	frame, more := frames.Next()
	root := strings.TrimSuffix(path.Dir(frame.File), "internal/controller/recovery")
	internalDir, publicDir := root+"internal/controller/", root+"controller/"

	for more {
		frame, more = frames.Next()
		inLayer := strings.HasPrefix(frame.File, internalDir) || strings.HasPrefix(frame.File, publicDir)
		isOurs := inLayer && !strings.HasSuffix(frame.File, "_test.go")
		switch {
		case !panicked:
			panicked = frame.Function == "runtime.gopanic"
		case !isOurs && !strings.HasPrefix(frame.Function, "runtime."):
			place += fmt.Sprintf("%s:%d\n", frame.File, frame.Line)
		case place != "":
			return place, true
		}
	}
	return place, panicked
}
