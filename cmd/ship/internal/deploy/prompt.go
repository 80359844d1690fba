// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package deploy

import (
	"io"
	"sync"
	"time"
)

// promptDelay is how long kubectl must keep running after a message for that to count as a prompt.
const promptDelay = 500 * time.Millisecond

// A promptRelay collects the standard error of a kubectl command, and shows the user any prompts.
//
// A credential plugin writes its prompt to the same stream as kubectl's errors, many of which we
// expect and handle. They differ in that kubectl exits right after an error, but waits after a prompt.
type promptRelay struct {
	user io.Writer

	mu    sync.Mutex
	text  []byte
	shown int         // how much of text the user has seen
	timer *time.Timer // set while some text is waiting to be shown
}

func (r *promptRelay) Write(p []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()

	r.text = append(r.text, p...)
	if r.timer == nil {
		r.timer = time.AfterFunc(promptDelay, r.show)
	}
	return len(p), nil
}

func (r *promptRelay) show() {
	r.mu.Lock()
	defer r.mu.Unlock()

	_, _ = r.user.Write(r.text[r.shown:]) // there is nowhere else to report a failure
	r.shown, r.timer = len(r.text), nil
}

// finish returns all the text. After it, nothing more is shown.
func (r *promptRelay) finish() string {
	r.mu.Lock()
	defer r.mu.Unlock()

	if r.timer != nil {
		r.timer.Stop()
	}
	r.shown = len(r.text)
	return string(r.text)
}
