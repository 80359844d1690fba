// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package servertest

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
)

// list serves a list request. It follows these rules of a real server:
//
//   - All pages show the state at the time of the first page.
//   - A limit together with a resourceVersion asks for exactly that version.
//   - With resourceVersion 0, the limit is ignored.
func (s *Server) list(r *Request) (*http.Response, error) {
	limit, _ := strconv.Atoi(r.Query.Get("limit")) // 0 if there is none

	// A continue token has the form "version:key", with the last key of the previous page.
	exactVersion, lastKey, _ := strings.Cut(r.Query.Get("continue"), ":")
	if queryVersion := r.Query.Get("resourceVersion"); queryVersion == "0" {
		limit = 0
	} else if queryVersion != "" && limit > 0 && r.Query.Get("resourceVersionMatch") != "NotOlderThan" {
		exactVersion = queryVersion
	}
	version := s.version
	if n, err := strconv.ParseInt(exactVersion, 10, 64); err == nil {
		version = min(n, version)
	}

	objects := s.objectsAt(r.Resource, version)
	var keys []string
	for key, o := range objects {
		if key > lastKey && r.matches(o) {
			keys = append(keys, key)
		}
	}
	slices.Sort(keys)

	metadata := object{"resourceVersion": strconv.FormatInt(version, 10)}
	if limit > 0 && len(keys) > limit {
		keys, metadata["continue"] = keys[:limit], fmt.Sprint(version, ":", keys[limit-1])
	}

	items := make([]object, len(keys))
	for n, key := range keys {
		items[n] = r.render(objects[key])
	}
	list := r.render(object{"metadata": metadata})
	list["kind"], list["items"] = list["kind"].(string)+"List", items
	return Reply(http.StatusOK, list), nil
}

// objectsAt returns the objects that a resource had at the given version. The caller must hold the
// server's lock.
func (s *Server) objectsAt(resource string, version int64) map[string]object {
	if version == s.version {
		return s.objects[resource]
	}

	// Start from the current state, and undo the later events, newest first.
	objects := maps.Clone(s.objects[resource])
	for _, e := range slices.Backward(s.since(version)) {
		switch {
		case e.resource != resource:
		// The event belongs to another resource.
		case e.before == nil: // a creation
			delete(objects, keyOf(e.after.meta().GetNamespace(), e.after.meta().GetName()))
		default: // an update or a deletion
			objects[keyOf(e.before.meta().GetNamespace(), e.before.meta().GetName())] = e.before
		}
	}
	return objects
}
