// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"fmt"
	"net/http"
	"runtime"
	"sync"
	"weak"

	"github.com/wherry-dev/wherry/internal/extension"
	"github.com/wherry-dev/wherry/manager"
)

// usedNames holds the controller names in use in each manager. The key is the
// manager's HTTP client: every manager has its own, and wrappers around a
// manager return the same one. The weak pointer lets the garbage collector free
// a manager that is no longer used.
var usedNames = struct {
	sync.Mutex
	byManager map[weak.Pointer[http.Client]]map[string]bool
}{byManager: map[weak.Pointer[http.Client]]map[string]bool{}}

// claimName reserves a name in a manager until release is called. Managers
// without their own HTTP client, such as some fakes, do not check names.
func claimName(mgr manager.Manager, name string) (release func(), err error) {
	client := mgr.GetHTTPClient()
	if client == nil || client == http.DefaultClient {
		return func() {}, nil
	}
	key := weak.Make(client)
	usedNames.Lock()
	defer usedNames.Unlock()
	names := usedNames.byManager[key]
	if names == nil {
		names = map[string]bool{}
		usedNames.byManager[key] = names
		runtime.AddCleanup(client, forgetManager, key)
	}
	if names[name] {
		return nil, fmt.Errorf("controller with name %s %w, and the two would share their metrics; "+
			"use another name (Named in the builder) or set SkipNameValidation", name, extension.ErrNameInUse)
	}
	names[name] = true
	return sync.OnceFunc(func() {
		usedNames.Lock()
		defer usedNames.Unlock()
		delete(names, name)
	}), nil
}

func forgetManager(key weak.Pointer[http.Client]) {
	usedNames.Lock()
	defer usedNames.Unlock()
	delete(usedNames.byManager, key)
}
