// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package external_test

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/external"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/internal/expect"
)

// These tests manage a database at a provider that is shaped like RDS. It never returns the password,
// takes a minute for each change, refuses updates in the meantime, and throttles with status 400.

type Database struct {
	external.Identity
	Size     int    `json:"size"`
	Password string `json:"password,omitempty"`
	State    string `json:"state,omitempty"`
	Host     string `json:"host,omitempty"`
}

// databaseService is the fake provider, which has room for one database.
type databaseService struct {
	db        *Database
	pending   func() // finishes the current change
	busyUntil time.Time
	passwords []string // those of all accepted requests
}

func (s *databaseService) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	if s.pending != nil && !time.Now().Before(s.busyUntil) {
		s.db.State = "available"
		s.pending()
		s.pending = nil
	}
	var sent Database
	decode(req, &sent)

	switch action := req.URL.Path; {
	case action == "/account":
		reply(w, "123456789012")
	case action == "/describe" && s.db == nil:
		http.Error(w, "DBInstanceNotFound", http.StatusNotFound)
	case action == "/describe":
		shown := *s.db
		shown.Password = ""
		reply(w, shown)
	case strings.Contains(sent.Password, "@"):
		http.Error(w, fmt.Sprintf("InvalidParameterValue: %q is not a valid password", sent.Password), http.StatusBadRequest)
	case action == "/create":
		sent.ID, s.db = "db-1", &sent
		s.begin("creating", sent.Password, func() { s.db.Host = "db-1.provider.test" })
	case action == "/delete" && s.db.State != "deleting":
		s.begin("deleting", "", func() { s.db = nil })
	case action == "/modify" && s.pending != nil:
		http.Error(w, "InvalidDBInstanceState", http.StatusBadRequest)
	case action == "/modify":
		s.begin("modifying", sent.Password, func() {
			s.db.Size, s.db.Cluster = sent.Size, sent.Cluster
			if sent.Password != "" {
				s.db.Password = sent.Password
			}
		})
	}
}

func (s *databaseService) begin(state, password string, finish func()) {
	s.db.State, s.pending, s.busyUntil = state, finish, time.Now().Add(time.Minute)
	if password != "" {
		s.passwords = append(s.passwords, password)
	}
}

type databaseClient struct{ *external.Session }

func (c databaseClient) do(ctx context.Context, method, path string, in, out any) error {
	err := c.Do(ctx, method, path, in, out)
	if external.HasStatus(err, http.StatusBadRequest) && strings.Contains(err.Error(), "Throttling") {
		return &external.StatusError{Code: http.StatusTooManyRequests, Body: "Throttling"}
	}
	return err
}

func (c databaseClient) Account(ctx context.Context) (id string, err error) {
	err = c.do(ctx, http.MethodGet, "/account", nil, &id)
	return id, err
}

func (c databaseClient) Find(ctx context.Context, _ string) ([]*Database, error) {
	var db *Database
	err := c.do(ctx, http.MethodGet, "/describe", nil, &db)
	return []*Database{db}, ignoreNotFound(err)
}

func (c databaseClient) Create(ctx context.Context, desired *Database) error {
	return c.do(ctx, http.MethodPost, "/create", desired, nil)
}

func (c databaseClient) Update(ctx context.Context, _, desired *Database) error {
	return c.do(ctx, http.MethodPost, "/modify", desired, nil)
}

func (c databaseClient) Delete(ctx context.Context, _ *Database) error {
	return c.do(ctx, http.MethodPost, "/delete", nil, nil)
}

func databaseReconciler(f *fixture) external.Reconciler[*Thing, *Database] {
	return external.Reconciler[*Thing, *Database]{
		Secret: tokenSecret,
		Connect: func(_ context.Context, _ *Thing, s *external.Session) (external.Client[*Database], error) {
			return databaseClient{s}, nil
		},
		Mutate: func(_ context.Context, thing *Thing, db *Database) error {
			db.Size = thing.Spec.Size
			return nil
		},
		SetStatus: func(_ context.Context, thing *Thing, db *Database) error {
			thing.Status.ID = db.ID
			switch db.State {
			case "available":
				return nil
			case "storage-full":
				return keep.Stalled("StorageFull", "the database needs more space")
			}
			return keep.Waiting("Unavailable", "the database is %s", db.State)
		},
		WriteOnly: func(ctx context.Context, thing *Thing, db *Database) (string, error) {
			var secret corev1.Secret
			if err := f.client.Get(ctx, client.ObjectKey{Namespace: thing.Namespace, Name: "password"}, &secret); err != nil {
				return "", keep.Waiting("PasswordMissing", "%w", err)
			}
			db.Password = string(secret.Data["password"])
			return string(secret.UID) + "/" + secret.ResourceVersion, nil
		},
		SentVersion: func(thing *Thing) *string { return &thing.Status.PasswordVersion },
		Publish: func(_ context.Context, _ *Thing, db *Database) error {
			f.setSecret("connection", "url", db.Password+"@"+db.Host)
			return nil
		},
	}
}

func withDatabase(t *testing.T, test func(*fixture, *databaseService)) {
	service := &databaseService{}
	inBubble(t, service, ThingSpec{Size: 10}, func(f *fixture) {
		f.setSecret("password", "password", "first")
		start(f, databaseReconciler(f))
		test(f, service)
	})
}

// changeSlowly expects a reconcile to send one write, after which the database is busy for a minute.
func (f *fixture) changeSlowly(write string) {
	f.Helper()
	f.reconcile("Unavailable")
	f.wantWrites(write)
	f.wantRequeue(10 * time.Second)

	f.reconcile("Unavailable")
	f.wantWrites()

	time.Sleep(time.Minute)
	f.reconcile("Reconciled")
	f.wantWrites()
}

func (f *fixture) wantPublished(password string) {
	f.Helper()
	expect.Equal(f, "the connection Secret", string(f.secret("connection").Data["url"]), password+"@db-1.provider.test")
}

func TestDatabaseChangesSlowly(t *testing.T) {
	withDatabase(t, func(f *fixture, service *databaseService) {
		f.changeSlowly("POST /create")
		f.wantPublished("first")
		expect.Equal(f, "status.id", f.thing.Status.ID, "db-1")

		f.edit(func(spec *ThingSpec) { spec.Size = 20 })
		f.changeSlowly("POST /modify")
		expect.Equal(f, "size", service.db.Size, 20)
		expect.Equal(f, "passwords sent", strings.Join(service.passwords, " "), "first")

		f.deleteThing()
		f.reconcile("Deleting")
		time.Sleep(time.Minute)
		f.reconcile("Gone")
		expect.Equal(f, "database", service.db, nil)
	})
}

// Applications must never get a password that the provider does not have.
func TestNewPasswordIsPublishedOnceItWorks(t *testing.T) {
	withDatabase(t, func(f *fixture, service *databaseService) {
		f.changeSlowly("POST /create")
		f.must(f.client.Delete(f.Context(), f.secret("password")))
		f.reconcile("PasswordMissing")
		f.setSecret("password", "password", "second")

		f.refuse("/modify", http.StatusBadGateway, "")
		f.reconcile("Retrying")
		f.wantPublished("first")

		f.intercept = nil
		f.reconcile("Unavailable")
		f.wantPublished("first")

		time.Sleep(time.Minute)
		f.reconcile("Reconciled")
		f.wantPublished("second")
		expect.Equal(f, "password at the provider", service.db.Password, "second")
	})
}

// The provider may have the password of a creation whose response was lost, or an older one.
func TestPasswordIsSentAgainAfterALostResponse(t *testing.T) {
	withDatabase(t, func(f *fixture, service *databaseService) {
		f.intercept = func(w http.ResponseWriter, req *http.Request) bool {
			if req.URL.Path == "/create" {
				w.WriteHeader(http.StatusGatewayTimeout)
			}
			return false
		}
		f.reconcile("Retrying")
		f.setSecret("password", "password", "second")
		time.Sleep(time.Minute)

		f.changeSlowly("POST /modify")

		f.wantPublished("second")
		expect.Equal(f, "password at the provider", service.db.Password, "second")
	})
}

// An error before the creation is not recorded as one, so nothing has to wait for CreateWait.
func TestMissingPasswordDelaysOnlyTheCreation(t *testing.T) {
	withDatabase(t, func(f *fixture, _ *databaseService) {
		f.must(f.client.Delete(f.Context(), f.secret("password")))
		f.reconcile("PasswordMissing")
		f.wantWrites()

		f.setSecret("password", "password", "first")
		f.changeSlowly("POST /create")
	})
}

func TestMutateGetsABlankResourceOnlyForACreation(t *testing.T) {
	withDatabase(t, func(f *fixture, service *databaseService) {
		blanks := 0
		r := databaseReconciler(f)
		r.Mutate = func(_ context.Context, _ *Thing, db *Database) error {
			if db.ID == "" {
				blanks++
			}
			return nil
		}
		start(f, r)

		f.changeSlowly("POST /create")
		service.db = nil
		time.Sleep(2 * createWait)
		f.reconcile("Lost")

		expect.Equal(f, "calls with a blank resource", blanks, 1)
	})
}

func TestStalledDatabaseIsStillUpdated(t *testing.T) {
	withDatabase(t, func(f *fixture, service *databaseService) {
		f.changeSlowly("POST /create")
		service.db.State = "storage-full"
		f.reconcile("StorageFull")

		f.edit(func(spec *ThingSpec) { spec.Size = 20 })
		f.refuse("/modify", http.StatusBadGateway, "an outage")
		expect.Contains(f, "message", f.reconcile("StorageFull"), "needs more space; ")
		expect.Contains(f, "error", f.err.Error(), "the provider answered 502")

		f.intercept = nil
		f.changeSlowly("POST /modify")
	})
}

func TestThrottledCreationIsRepeatedAtOnce(t *testing.T) {
	withDatabase(t, func(f *fixture, _ *databaseService) {
		f.refuse("/create", http.StatusBadRequest, "Throttling")
		f.reconcile("Retrying")

		f.intercept = nil
		f.changeSlowly("POST /create")
	})
}

func TestEchoedPasswordIsRedacted(t *testing.T) {
	withDatabase(t, func(f *fixture, _ *databaseService) {
		f.setSecret("password", "password", `p@"ss`)

		message := f.reconcile("Refused")

		expect.Contains(f, "message", message, `"[redacted]" is not a valid password`)
	})
}

// While the database belonged to another cluster, that one may have changed its password.
func TestPasswordIsSentAgainAfterAMove(t *testing.T) {
	withDatabase(t, func(f *fixture, service *databaseService) {
		f.changeSlowly("POST /create")
		service.db.Cluster, service.db.Password = "other", "theirs"
		f.reconcile("OtherCluster")
		f.wantWrites()

		f.thing.Annotations["adopt.external.wherry.dev/Created"] = "other/" + clusterUID
		f.must(f.client.Update(f.Context(), f.thing))
		f.reconcile("Claiming")
		time.Sleep(time.Minute)

		f.changeSlowly("POST /modify")
		expect.Equal(f, "password at the provider", service.db.Password, "first")
	})
}
