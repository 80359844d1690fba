// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"cmp"
	"encoding/json"
	"net/http"
	"net/url"
	"strings"
	"time"
)

// Event holds the fields of an audit.k8s.io/v1 Event that operatortest uses. It is declared here so
// that projects need not depend on the k8s.io/apiserver module.
type Event struct {
	Verb           string
	RequestURI     string
	UserAgent      string
	ObjectRef      struct{ APIGroup, APIVersion, Namespace, Resource, Subresource, Name string }
	RequestObject  json.RawMessage
	ResponseObject json.RawMessage
	ResponseStatus struct {
		Code    int
		Message string
	}

	RequestReceivedTimestamp time.Time
}

// FieldManager returns the field manager that the API server used for the request: the fieldManager
// query parameter, or else the program name in the user agent.
func (e Event) FieldManager() string {
	_, rawQuery, _ := strings.Cut(e.RequestURI, "?")
	query, _ := url.ParseQuery(rawQuery) // returns the valid parameters even on error
	program, _, _ := strings.Cut(e.UserAgent, "/")
	return cmp.Or(query.Get("fieldManager"), program)
}

// IsDryRun reports whether the request was a dry run.
func (e Event) IsDryRun() bool { return strings.Contains(e.RequestURI, "dryRun=") }

// IsForbidden reports whether RBAC or admission control denied the request.
func (e Event) IsForbidden() bool { return e.ResponseStatus.Code == http.StatusForbidden }

// IsConflict reports whether the request failed with a conflict.
func (e Event) IsConflict() bool { return e.ResponseStatus.Code == http.StatusConflict }

// IsWrite reports whether the request is a create, an update or a patch that was neither forbidden
// nor a conflict. It may have failed in another way, such as in validation.
func (e Event) IsWrite() bool {
	return len(e.ResponseObject) > 0 && !e.IsForbidden() && !e.IsConflict()
}
