// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package recovery

import (
	"fmt"
	"path"
	"runtime"
	"strings"
)

// maxFrames limits how much of a stack is searched for the place of a panic.
const maxFrames = 64

// placeOfPanic identifies the lines of user code that have led to the calling goroutine's latest
// panic. It finds a panic only while the deferred calls for it are running.
//
// One line would not do, because two callers of resource.MustParse are two bugs. Nor would the whole
// stack, because Wherry reaches one map function in several ways.
func placeOfPanic() (place string, panicked bool) {
	var callers [maxFrames]uintptr
	frames := runtime.CallersFrames(callers[:runtime.Callers(1, callers[:])])

	// Go by files, because an inlined closure is named after the package of its caller.
	frame, more := frames.Next()
	controllerDir := path.Dir(path.Dir(frame.File)) + "/"

	for more {
		frame, more = frames.Next()
		isOurs := strings.HasPrefix(frame.File, controllerDir) && !strings.HasSuffix(frame.File, "_test.go")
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
