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

// list serves a list request. As on a real server, all pages show the state at the first one, a limit together with a
// version asks for exactly that version, and version 0 ignores the limit.
func (s *Server) list(r *Request) (*http.Response, error) {
	limit, _ := strconv.Atoi(r.Query.Get("limit")) // 0 if there is none
	exact, after, _ := strings.Cut(r.Query.Get("continue"), ":")
	if asked := r.Query.Get("resourceVersion"); asked == "0" {
		limit = 0
	} else if asked != "" && limit > 0 && r.Query.Get("resourceVersionMatch") != "NotOlderThan" {
		exact = asked
	}
	version := s.version
	if n, err := strconv.ParseInt(exact, 10, 64); err == nil {
		version = min(n, version)
	}

	objects := s.objectsAt(r.Resource, version)
	var keys []string
	for key, o := range objects {
		if key > after && r.matches(o) {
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

// objectsAt returns the objects that a resource had at a version. The caller must hold the lock.
func (s *Server) objectsAt(resource string, version int64) map[string]object {
	if version == s.version {
		return s.objects[resource]
	}
	objects := maps.Clone(s.objects[resource])
	for _, e := range slices.Backward(s.since(version)) {
		switch {
		case e.resource != resource:
		case e.before == nil:
			delete(objects, keyOf(e.after.meta().GetNamespace(), e.after.meta().GetName()))
		default:
			objects[keyOf(e.before.meta().GetNamespace(), e.before.meta().GetName())] = e.before
		}
	}
	return objects
}
