// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package external_test

import (
	"context"
	"crypto/sha256"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/wherry-dev/wherry/controller/external"
	"github.com/wherry-dev/wherry/internal/expect"
)

// These tests manage a bucket at a provider that is shaped like S3. The operator has its own identity
// instead of a Secret, each region has its own address, and a creation takes three requests.

type storedBucket struct {
	tags       map[string]string // nil until the first tagging
	versioning string
	objects    int
}

// bucketStore is the fake provider. It maps HOST/NAME to a bucket.
type bucketStore map[string]*storedBucket

func (s bucketStore) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	path := req.URL.Host + req.URL.Path
	bucket := s[path]
	switch action := req.Method + " " + req.URL.RawQuery; {
	case req.URL.Path == "/caller":
		reply(w, "123456789012")
	case action == "PUT " && bucket != nil:
		http.Error(w, "BucketAlreadyOwnedByYou", http.StatusConflict)
	case action == "PUT ":
		s[path] = &storedBucket{}
	case bucket == nil:
		http.Error(w, "NoSuchBucket", http.StatusNotFound)
	case action == "GET tagging" && bucket.tags == nil:
		http.Error(w, "NoSuchTagSet", http.StatusNotFound)
	case action == "GET tagging":
		reply(w, bucket.tags)
	case action == "GET versioning":
		reply(w, bucket.versioning)
	case action == "PUT tagging":
		decode(req, &bucket.tags)
	case action == "PUT versioning":
		decode(req, &bucket.versioning)
	case bucket.objects > 0:
		http.Error(w, "BucketNotEmpty", http.StatusConflict)
	default:
		delete(s, path)
	}
}

type Bucket struct {
	external.Identity
	Versioning string
}

type bucketClient struct{ *external.Session }

func (c bucketClient) Account(ctx context.Context) (id string, err error) {
	err = c.Do(ctx, http.MethodGet, "/caller", nil, &id)
	return id, err
}

// Find takes the name for the key, so that it also finds a bucket whose tagging has failed.
func (c bucketClient) Find(ctx context.Context, key string) ([]*Bucket, error) {
	bucket := &Bucket{Identity: external.Identity{ID: key, Key: key}}
	err := c.Do(ctx, http.MethodGet, "/"+key+"?versioning", nil, &bucket.Versioning)
	if err != nil {
		return nil, ignoreNotFound(err)
	}

	var tags map[string]string
	err = c.Do(ctx, http.MethodGet, "/"+key+"?tagging", nil, &tags)
	bucket.Cluster = tags["cluster"]
	return []*Bucket{bucket}, ignoreNotFound(err)
}

func (c bucketClient) Create(ctx context.Context, desired *Bucket) error {
	if err := c.Do(ctx, http.MethodPut, "/"+desired.Key, nil, nil); err != nil {
		return err
	}
	return c.Update(ctx, &Bucket{}, desired)
}

func (c bucketClient) Update(ctx context.Context, current, desired *Bucket) error {
	if current.Cluster != desired.Cluster {
		tags := map[string]string{"cluster": desired.Cluster}
		if err := c.Do(ctx, http.MethodPut, "/"+desired.Key+"?tagging", tags, nil); err != nil {
			return err
		}
	}
	if current.Versioning == desired.Versioning {
		return nil
	}
	return c.Do(ctx, http.MethodPut, "/"+desired.Key+"?versioning", desired.Versioning, nil)
}

func (c bucketClient) Delete(ctx context.Context, current *Bucket) error {
	return ignoreNotFound(c.Do(ctx, http.MethodDelete, "/"+current.ID, nil, nil))
}

func ignoreNotFound(err error) error {
	if external.HasStatus(err, http.StatusNotFound) {
		return nil
	}
	return err
}

// shortKey returns 32 characters that fit into any name or comment.
func shortKey(prefix string, thing *Thing) string {
	key := prefix + "/thing/" + thing.Namespace + "/" + thing.Name
	return fmt.Sprintf("%.16x", sha256.Sum256([]byte(key)))
}

func withBucket(t *testing.T, test func(f *fixture, store bucketStore, name string)) {
	store := bucketStore{}
	inBubble(t, store, ThingSpec{Scope: "north", Value: "Enabled"}, func(f *fixture) {
		f.options.URL = ""
		start(f, external.Reconciler[*Thing, *Bucket]{
			Key:   shortKey,
			Scope: func(thing *Thing) string { return thing.Spec.Scope },
			Connect: func(_ context.Context, thing *Thing, s *external.Session) (external.Client[*Bucket], error) {
				s.URL = "https://" + thing.Spec.Scope + ".storage.test"
				return bucketClient{s}, nil
			},
			Mutate: func(_ context.Context, thing *Thing, bucket *Bucket) error {
				bucket.Versioning = thing.Spec.Value
				return nil
			},
		})
		test(f, store, shortKey("berlin", f.thing))
	})
}

func TestBucketNeedsNoSecret(t *testing.T) {
	withBucket(t, func(f *fixture, store bucketStore, name string) {
		f.reconcile("Reconciled")
		f.wantWrites("PUT /"+name, "PUT /"+name, "PUT /"+name)
		bucket := store["north.storage.test/"+name]
		expect.Equal(f, "tag", bucket.tags["cluster"], clusterUID)
		expect.Equal(f, "finalizers of the unrelated Secret", len(f.secret("token").Finalizers), 0)

		// Update gets both versions, so it can send only what differs.
		f.edit(func(spec *ThingSpec) { spec.Value = "Suspended" })
		f.reconcile("Reconciled")
		f.wantWrites("PUT /" + name)
		expect.Equal(f, "versioning", bucket.versioning, "Suspended")

		bucket.objects = 1
		f.deleteThing()
		expect.Contains(f, "message", f.reconcile("Refused"), "BucketNotEmpty")

		bucket.objects = 0
		f.reconcile("Gone")
		expect.Equal(f, "buckets", len(store), 0)
	})
}

// An empty lookup in another region must neither create a second bucket nor end the deletion.
func TestChangedScopeNeitherDuplicatesNorLeaks(t *testing.T) {
	withBucket(t, func(f *fixture, store bucketStore, _ string) {
		f.reconcile("Reconciled")
		time.Sleep(2 * createWait)

		f.edit(func(spec *ThingSpec) { spec.Scope = "south" })
		f.reconcile("Lost")
		f.wantWrites()
		expect.Contains(f, "requests in the new scope", strings.Join(f.requests, ", "), "GET /caller")
		f.deleteThing()
		f.reconcile("Lost")

		f.edit(func(spec *ThingSpec) { spec.Scope = "north" })
		f.reconcile("Gone")
		expect.Equal(f, "buckets", len(store), 0)
	})
}

// A 403 usually proves that nothing was created, but not if it answers the second request.
func TestRefusedTaggingDoesNotLeakTheBucket(t *testing.T) {
	withBucket(t, func(f *fixture, store bucketStore, _ string) {
		f.refuse("?tagging", http.StatusForbidden, "AccessDenied")
		f.reconcile("Refused")
		expect.Equal(f, "buckets", len(store), 1)

		f.deleteThing()
		f.reconcile("Refused")

		f.intercept = nil
		f.reconcile("Gone")
		expect.Equal(f, "buckets", len(store), 0)
	})
}

func TestHalfCreatedBucketIsCompleted(t *testing.T) {
	withBucket(t, func(f *fixture, store bucketStore, name string) {
		f.refuse("PUT /"+name+"?tagging", http.StatusServiceUnavailable, "SlowDown")
		f.reconcile("Retrying")

		f.intercept = nil
		f.reconcile("Reconciled")

		bucket := store["north.storage.test/"+name]
		expect.Equal(f, "tag", bucket.tags["cluster"], clusterUID)
		expect.Equal(f, "versioning", bucket.versioning, "Enabled")
	})
}
