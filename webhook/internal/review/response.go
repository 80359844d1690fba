// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package review

import (
	"encoding/json"
	"errors"
	"net/http"
	"strconv"

	"github.com/go-logr/logr"
)

// Write sends the review as a line of JSON with the given status. If it cannot
// be encoded, the status is 500. Errors are logged.
func Write(w http.ResponseWriter, log logr.Logger, status int, review any) {
	body, err := json.Marshal(review)
	if err != nil {
		log.Error(err, "Cannot encode the response")
		http.Error(w, "the response could not be encoded", http.StatusInternalServerError)
		return
	}
	body = append(body, '\n')
	header := w.Header()
	header.Set("Content-Type", "application/json")
	header.Set("Content-Length", strconv.Itoa(len(body)))
	w.WriteHeader(status)
	if _, err := w.Write(body); err != nil {
		log.V(1).Info("The caller did not read the response", "error", err.Error())
	}
}

// CodeOf returns the HTTP status for an error of Read or Unmarshal. It is 400
// for other errors.
func CodeOf(err error) int {
	var r *Refusal
	if errors.As(err, &r) {
		return r.Code
	}
	return http.StatusBadRequest
}
