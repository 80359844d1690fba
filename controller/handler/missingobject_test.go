// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package handler_test

import (
	"testing"

	"github.com/go-logr/logr"
	"github.com/go-logr/logr/funcr"

	"github.com/wherry-dev/wherry/controller/event"
	"github.com/wherry-dev/wherry/controller/handler"
	"github.com/wherry-dev/wherry/internal/expect"
)

// An event without an object has no key to queue. The handler logs the type of the event instead.
func TestEachEventWithoutAnObjectIsLogged(t *testing.T) {
	var logged string
	logger := funcr.New(func(_, line string) { logged += line }, funcr.Options{})
	ctx := logr.NewContext(t.Context(), logger)
	h := &handler.EnqueueRequestForObject{}

	// The queue is nil, so any attempt to add a key would panic.
	h.Create(ctx, event.CreateEvent{}, nil)
	h.Update(ctx, event.UpdateEvent{}, nil)
	h.Delete(ctx, event.DeleteEvent{}, nil)
	h.Generic(ctx, event.GenericEvent{}, nil)

	expect.Contains(t, "log", logged, `"event"="create"`)
	expect.Contains(t, "log", logged, `"event"="update"`)
	expect.Contains(t, "log", logged, `"event"="delete"`)
	expect.Contains(t, "log", logged, `"event"="generic"`)
}
