// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package provider

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
)

const (
	// FakeToken is the only token that a Fake accepts.
	FakeToken = "example"

	// MaxGigabytes is the largest size that a Fake allows.
	MaxGigabytes = 1000
)

// Fake is an in-memory provider. The zero value is ready to use and safe for concurrent use.
//
// Like a real provider, it works asynchronously. After a create, the first lookup shows the state
// "creating" and the second "available". An update likewise passes through "modifying". After a
// delete, the first lookup shows "deleting" and the second finds nothing.
type Fake struct {
	mu        sync.Mutex
	databases []Database
	created   int // counts all creations, and gives each database its ID
}

// Reset removes all databases and resets the count that Created returns.
func (f *Fake) Reset() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.databases, f.created = nil, 0
}

// Databases returns the databases that exist, with their passwords.
func (f *Fake) Databases() []Database {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Clone(f.databases)
}

// Created returns how many databases were ever created.
func (f *Fake) Created() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.created
}

// Resize resizes all databases, simulating a manual change in the provider's console.
func (f *Fake) Resize(gigabytes int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for i := range f.databases {
		f.databases[i].Gigabytes = gigabytes
	}
}

// ServeHTTP serves the provider's API: GET on /account, GET and POST on /databases, and GET, PUT
// and DELETE on /databases/ID.
func (f *Fake) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	if req.Header.Get("Authorization") != "Bearer "+FakeToken {
		http.Error(w, "the token is wrong", http.StatusUnauthorized)
		return
	}

	if req.URL.Path == "/account" {
		_ = json.NewEncoder(w).Encode("account-1") // it fails only if the client is gone
		return
	}

	var sent Database
	if req.Method == http.MethodPost || req.Method == http.MethodPut {
		err := json.NewDecoder(req.Body).Decode(&sent)
		lacksPassword := req.Method == http.MethodPost && sent.Password == ""
		if err != nil || sent.Gigabytes > MaxGigabytes || lacksPassword {
			const format = "a database needs a password, and at most %d gigabytes"
			http.Error(w, fmt.Sprintf(format, MaxGigabytes), http.StatusBadRequest)
			return
		}
	}

	f.mu.Lock()
	defer f.mu.Unlock()

	id := strings.TrimPrefix(req.URL.Path, "/databases/")
	at := slices.IndexFunc(f.databases, func(db Database) bool { return db.ID == id })
	switch {
	case req.Method == http.MethodGet && req.URL.Path == "/databases":
		found := f.findAndAdvance(func(db Database) bool { return db.Key == req.URL.Query().Get("key") })
		_ = json.NewEncoder(w).Encode(found) // it fails only if the client is gone
	case req.Method == http.MethodPost:
		f.created++
		sent.ID = fmt.Sprint("db-", f.created)
		sent.State = "creating"
		sent.Host = sent.ID + ".provider.example.com"
		f.databases = append(f.databases, sent)
		w.WriteHeader(http.StatusAccepted)
	case at < 0:
		http.Error(w, "there is no such database", http.StatusNotFound)
	case req.Method == http.MethodGet:
		found := f.findAndAdvance(func(db Database) bool { return db.ID == id })
		_ = json.NewEncoder(w).Encode(found[0]) // it fails only if the client is gone
	case req.Method == http.MethodPut:
		db := &f.databases[at]
		db.Gigabytes, db.Cluster, db.State = sent.Gigabytes, sent.Cluster, "modifying"
		db.Password = cmp.Or(sent.Password, db.Password)
	case req.Method == http.MethodDelete:
		f.databases[at].State = "deleting"
	default:
		http.Error(w, "there is no such method", http.StatusMethodNotAllowed)
	}
}

// findAndAdvance returns the databases that match, without their passwords. It then
// completes their pending changes for the next lookup. The caller must hold f.mu.
func (f *Fake) findAndAdvance(matches func(Database) bool) (found []Database) {
	for i, db := range f.databases {
		if !matches(db) {
			continue
		}

		db.Password = ""
		found = append(found, db)
		if db.State != "deleting" {
			f.databases[i].State = "available"
		}
	}

	f.databases = slices.DeleteFunc(f.databases, func(db Database) bool {
		return matches(db) && db.State == "deleting"
	})
	return found
}
