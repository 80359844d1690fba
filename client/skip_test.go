// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package client

import (
	"errors"
	"fmt"
	"net/http"
	"reflect"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/internal/expect"
)

// With SkipUnchangedWrites, the client does not repeat a write that changed nothing the last time.
// A wrongly skipped write loses data, so the client must send it whenever it cannot be sure.

var skippingOn = CacheOptions{SkipUnchangedWrites: true}

// The Pod that pod("p") returns has cachedUID and cachedVersion.
const cachedUID, cachedVersion, newerVersion = "u-1", "7", "8"

// A skipFixture has a client with pod("p") in its cache. By default, the server responds to every
// request with that same Pod, which tells the client that a write has changed nothing.
type skipFixture struct {
	t      *testing.T
	client WithWatch
	server *servertest.Server
	cache  *stubCache

	serverPod     *corev1.Pod // the body of every response
	serverWarning string      // is sent after a harmless deprecation warning
	serverErr     error       // if set, every request fails
}

func newSkipFixture(t *testing.T, options CacheOptions) *skipFixture {
	f := &skipFixture{
		t:         t,
		server:    servertest.New(),
		cache:     &stubCache{objects: []Object{pod("p")}},
		serverPod: pod("p"),
	}
	f.server.Intercept(func(*servertest.Request, serveFunc) (*http.Response, error) {
		if f.serverErr != nil {
			return nil, f.serverErr
		}
		res := servertest.Reply(http.StatusOK, f.serverPod)
		res.Header.Add("Warning", `299 - "this version is deprecated"`)
		res.Header.Add("Warning", fmt.Sprintf("299 - %q", f.serverWarning))
		return res, nil
	})

	config := f.server.Config()
	config.WarningHandler = rest.NoWarnings{}
	options.Reader = f.cache
	options.EnableReadYourWritesConsistency = new(true)
	var err error
	f.client, err = NewWithWatch(config, Options{Mapper: f.server.Mapper(), Cache: &options})
	noError(t, err)
	return f
}

// checkErr stops the test unless a call has returned serverErr, which is normally nil.
func (f *skipFixture) checkErr(err error) {
	f.t.Helper()
	if !errors.Is(err, f.serverErr) {
		f.t.Fatalf("got error %v, want %v", err, f.serverErr)
	}
}

func (f *skipFixture) updatePod(options ...UpdateOption) {
	f.checkErr(f.client.Update(f.t.Context(), pod("p"), options...))
}

// getPodFromServer reads the Pod as an unstructured object, which bypasses the cache.
func (f *skipFixture) getPodFromServer() {
	f.checkErr(f.client.Get(f.t.Context(), keyOfPod, unstructuredOf(f.t, pod("p"))))
}

// isSkipped calls write and reports whether the client has skipped it. It also checks that the
// write was either counted as skipped, or sent and reported to the cache.
func (f *skipFixture) isSkipped(write func()) bool {
	f.t.Helper()
	f.server.Forget()
	f.cache.skipped = 0
	f.cache.begun = nil

	write()

	sent := len(f.server.Requests())
	expect.Equal(f.t, "writes sent or counted as skipped", sent+f.cache.skipped, 1)
	expect.Equal(f.t, "writes reported to the cache", len(f.cache.begun), sent)
	return sent == 0
}

// The first write is always sent. The method and the options decide whether repeats are skipped.
func TestEachWriteIsSkippedAsItsOptionsSay(t *testing.T) {
	// "Sub" marks the methods of the status subresource.
	modifying := []string{"Apply", "Update", "Patch", "SubApply", "SubUpdate", "SubPatch"}
	tests := map[string]struct {
		cache       CacheOptions
		options     []any
		methods     []string
		wantSkipped bool
	}{
		"on for the client": {cache: skippingOn, methods: modifying, wantSkipped: true},
		"on for the call":   {options: []any{SkipUnchanged(true)}, methods: modifying, wantSkipped: true},
		"strict validation": {
			cache: skippingOn, options: []any{FieldValidation("Strict")}, methods: []string{"Update", "Patch"},
			wantSkipped: true,
		},

		// These writes are always sent.
		"off by default":   {methods: modifying},
		"off for the call": {cache: skippingOn, options: []any{SkipUnchanged(false)}, methods: modifying},
		"dry run":          {cache: skippingOn, options: []any{DryRunAll}, methods: modifying},
		"creations and deletions": {
			cache: skippingOn, methods: []string{"Create", "SubCreate", "Delete", "DeleteAllOf"},
		},
		"without read-your-writes": {
			cache: skippingOn, options: []any{DisableReadYourWritesConsistency}, methods: modifying,
		},
		"without warnings about unknown fields": {
			cache: skippingOn, options: []any{FieldValidation("Ignore")}, methods: fieldValidationMethods,
		},
		"uncached kind": {
			cache:   CacheOptions{DisableFor: []Object{&corev1.Secret{}, &corev1.Pod{}}},
			options: []any{SkipUnchanged(true)}, methods: modifying,
		},
	}
	for name, tc := range tests {
		for _, method := range tc.methods {
			t.Run(name+"/"+method, func(t *testing.T) {
				f := newSkipFixture(t, tc.cache)
				call := everyCall(t.Context(), f.client, "a")[method]
				write := func() {
					_, err := call(tc.options...)
					f.checkErr(err)
				}

				expect.Equal(t, "first write skipped", f.isSkipped(write), false)
				expect.Equal(t, "second write skipped", f.isSkipped(write), tc.wantSkipped)
				expect.Equal(t, "third write skipped", f.isSkipped(write), tc.wantSkipped)
			})
		}
	}
}

// isUpdateSkippedAfter sends an update that changes nothing, calls event, and reports whether the
// same update is then skipped.
func isUpdateSkippedAfter(t *testing.T, event func(*skipFixture)) bool {
	f := newSkipFixture(t, skippingOn)
	f.updatePod()

	event(f)
	f.serverErr = nil

	return f.isSkipped(func() { f.updatePod() })
}

// After each of these events, the cached Pod or the record of the last update may be out of date.
func TestWriteIsSentAgainIfTheCacheMayBeStale(t *testing.T) {
	events := map[string]func(f *skipFixture){
		"a read returns a newer version": func(f *skipFixture) {
			f.serverPod.ResourceVersion = newerVersion
			f.getPodFromServer()
		},
		"a read fails": func(f *skipFixture) {
			f.serverErr = errInjected
			f.getPodFromServer()
		},
		"another write returns a newer version": func(f *skipFixture) {
			f.serverPod.ResourceVersion = newerVersion
			f.updatePod(FieldOwner("other"))
		},
		"another write fails": func(f *skipFixture) {
			f.serverErr = errInjected
			f.updatePod(FieldOwner("other"))
		},
		"a status update returns a newer version": func(f *skipFixture) {
			f.serverPod.ResourceVersion = newerVersion
			f.checkErr(f.client.Status().Update(t.Context(), pod("p")))
		},
		"the update is sent with other options": func(f *skipFixture) { f.updatePod(FieldValidation("Warn")) },
		"the update is forced":                  func(f *skipFixture) { f.updatePod(SkipUnchanged(false)) },
		"the update fails with other options, and a read confirms the cache": func(f *skipFixture) {
			f.serverErr = errInjected
			f.updatePod(FieldValidation("Warn"))
			f.serverErr = nil
			f.getPodFromServer()
		},
		"any Pod is written without read-your-writes": func(f *skipFixture) {
			f.checkErr(f.client.Delete(t.Context(), pod("q"), DisableReadYourWritesConsistency))
		},
		"the cache may have missed an event": func(f *skipFixture) { f.cache.doubtedAt = time.Now() },
		"the Pod leaves the cache":           func(f *skipFixture) { f.cache.objects = nil },
	}
	for name, event := range events {
		t.Run(name, func(t *testing.T) {
			expect.Equal(t, "skipped", isUpdateSkippedAfter(t, event), false)
		})
	}
}

// None of these events suggests that the stored Pod has changed.
func TestWriteIsStillSkippedAfterHarmlessRequests(t *testing.T) {
	ctx := t.Context()
	events := map[string]func(f *skipFixture){
		"a read confirms the cache": func(f *skipFixture) { f.getPodFromServer() },
		"a dry run returns a newer version": func(f *skipFixture) {
			f.serverPod.ResourceVersion = newerVersion
			f.updatePod(DryRunAll)
		},
		"a subresource other than status returns a newer version": func(f *skipFixture) {
			f.serverPod.ResourceVersion = newerVersion
			f.checkErr(f.client.SubResource("token").Create(ctx, pod("p"), pod("p")))
		},
		"writes with another owner, subresource, verb, name, namespace or kind": func(f *skipFixture) {
			f.updatePod(FieldOwner("other"))
			f.checkErr(f.client.Status().Update(ctx, pod("p"), FieldValidation("Warn")))
			f.checkErr(f.client.Patch(ctx, pod("p"), MergeFrom(pod("p"))))
			f.checkErr(f.client.Update(ctx, pod("q")))
			f.checkErr(f.client.Update(ctx, &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "b", Name: "p"}}))
			f.checkErr(f.client.Update(ctx, &corev1.ConfigMap{ObjectMeta: pod("p").ObjectMeta}))
		},
	}
	for name, event := range events {
		t.Run(name, func(t *testing.T) {
			expect.Equal(t, "skipped", isUpdateSkippedAfter(t, event), true)
		})
	}
}

// These writes are sent again, even though a read has just confirmed that the cache is up to date.
func TestWritesThatAreNeverSkipped(t *testing.T) {
	ctx := t.Context()
	sendEmptyPatch := func(f *skipFixture, uid types.UID, version string) {
		obj := pod("p")
		obj.UID, obj.ResourceVersion = uid, version
		f.checkErr(f.client.Patch(ctx, obj, MergeFrom(obj)))
	}
	tests := map[string]func(f *skipFixture){
		"a raw patch": func(f *skipFixture) {
			f.checkErr(f.client.Patch(ctx, pod("p"), RawPatch(types.MergePatchType, []byte("{}"))))
		},
		"a subresource other than status": func(f *skipFixture) {
			f.checkErr(f.client.SubResource("resize").Update(ctx, pod("p")))
		},
		"an unstructured object that is only cached as a typed one": func(f *skipFixture) {
			f.checkErr(f.client.Update(ctx, unstructuredOf(t, pod("p"))))
		},
		"the caller has another UID":     func(f *skipFixture) { sendEmptyPatch(f, "other", cachedVersion) },
		"the caller has a newer version": func(f *skipFixture) { sendEmptyPatch(f, cachedUID, newerVersion) },
		"a patch that fails": func(f *skipFixture) {
			f.serverErr = errInjected
			sendEmptyPatch(f, cachedUID, cachedVersion)
		},
		"the server drops an unknown field": func(f *skipFixture) {
			f.serverWarning = `unknown field "spec.new"`
			f.updatePod()
		},
	}
	for name, write := range tests {
		f := newSkipFixture(t, skippingOn)
		write(f)
		f.serverErr = nil
		f.getPodFromServer()

		skipped := f.isSkipped(func() { write(f) })

		expect.Equal(t, name+": skipped", skipped, false)
	}
}

// A skipped write fills the caller's object from the cache, without sharing memory with it.
func TestSkippedWriteGivesACopyOfWhatTheServerWouldAnswer(t *testing.T) {
	tests := []struct {
		cached      Object
		callerForms []string
	}{
		{cached: pod("p"), callerForms: []string{"typed", "metadata"}},
		{cached: unstructuredOf(t, pod("p")), callerForms: []string{"typed", "unstructured", "metadata"}},
	}
	for _, tc := range tests {
		for _, form := range tc.callerForms {
			t.Run(fmt.Sprintf("%s from %T", form, tc.cached), func(t *testing.T) {
				f := newSkipFixture(t, skippingOn)
				f.cache.objects = []Object{tc.cached}
				original := tc.cached.DeepCopyObject().(Object)
				fromServer, fromCache := inForm(t, form, kindOfPod), inForm(t, form, kindOfPod)
				noError(t, f.client.Patch(t.Context(), fromServer, Merge))

				skipped := f.isSkipped(func() { noError(t, f.client.Patch(t.Context(), fromCache, Merge)) })

				expect.Equal(t, "skipped", skipped, true)
				if !reflect.DeepEqual(fromCache, fromServer) { // stricter than the fields' Equal methods
					t.Fatalf("the skipped patch returned %+v, want %+v", fromCache, fromServer)
				}

				clear(fromCache.GetLabels())
				if !reflect.DeepEqual(tc.cached, original) {
					t.Errorf("the cached object has become %+v, want %+v", tc.cached, original)
				}
			})
		}
	}
}

// Timestamps in managedFields have whole seconds. An apply in the same second as the last write may
// look like a no-op only for that reason, so it does not justify skipping the next one.
func TestApplyIsNotSkippedRightAfterAWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newSkipFixture(t, skippingOn)
		f.serverPod.ManagedFields = []metav1.ManagedFieldsEntry{
			{Manager: "without a time"},
			{Time: new(metav1.Now())},
		}
		apply := func() { noError(t, f.client.Apply(t.Context(), newUnstructuredConfig(t, minimalPodJSON))) }

		time.Sleep(time.Second - time.Nanosecond)
		expect.Equal(t, "apply within the second is skipped", f.isSkipped(apply), false)

		time.Sleep(time.Nanosecond)
		expect.Equal(t, "first apply after the second is skipped", f.isSkipped(apply), false)
		expect.Equal(t, "next apply is skipped", f.isSkipped(apply), true)
	})
}

// Without read-your-writes consistency, the cache may lag behind the client's own writes.
func TestSkippingNeedsReadYourWrites(t *testing.T) {
	for name, readYourWrites := range map[string]*bool{"unset": nil, "off": new(false)} {
		t.Run(name, func(t *testing.T) {
			server := newServer(t)
			server.respond("PUT "+podPath, object(http.StatusOK, pod("p")))
			cache := &stubCache{objects: []Object{pod("p")}}
			cacheOptions := &CacheOptions{Reader: cache, EnableReadYourWritesConsistency: readYourWrites}
			c := server.client(Options{Cache: cacheOptions})

			// The option of a call is ignored.
			for range 2 {
				noError(t, c.Update(t.Context(), pod("p"), SkipUnchanged(true)))
			}
			expect.Equal(t, "updates sent", server.Count("PUT"), 2)
			expect.Equal(t, "writes reported to the cache", len(cache.begun), 0)

			// The option of a client is an error.
			cacheOptions.SkipUnchangedWrites = true
			_, err := NewWithWatch(server.config(), Options{Cache: cacheOptions})
			expect.Contains(t, "error of NewWithWatch", fmt.Sprint(err), "EnableReadYourWritesConsistency")
		})
	}
}
