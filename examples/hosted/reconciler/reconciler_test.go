// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package reconciler

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/fake"
	"github.com/wherry-dev/wherry/examples/hosted/api"
	"github.com/wherry-dev/wherry/examples/hosted/provider"
)

// world is a provider that counts its writes, and refuses those with one method.
type world struct {
	provider.Fake
	refused string
	writes  []string
}

func (w *world) RoundTrip(req *http.Request) (*http.Response, error) {
	answer := httptest.NewRecorder()
	if req.Method != http.MethodGet {
		w.writes = append(w.writes, req.Method)
	}
	if req.Method == w.refused {
		answer.WriteHeader(http.StatusBadGateway)
	} else {
		w.ServeHTTP(answer, req)
	}
	return answer.Result(), nil
}

func TestEachReconcileSendsOnlyWhatIsMissing(t *testing.T) {
	ctx, scheme, w := t.Context(), runtime.NewScheme(), &world{}
	must(t, errors.Join(corev1.AddToScheme(scheme), api.AddToScheme(scheme)))
	db := &api.Database{ObjectMeta: ctrl.ObjectMeta{Namespace: "a", Name: "shop"}}
	db.Spec = api.DatabaseSpec{Gigabytes: 10, Credentials: "provider", DeletionPolicy: "Delete"}
	credentials := &corev1.Secret{ObjectMeta: ctrl.ObjectMeta{Namespace: "a", Name: "provider"}}
	credentials.Data = map[string][]byte{"token": []byte(provider.FakeToken)}
	r := &Reconciler{
		Client: fake.NewClientBuilder().WithScheme(scheme).WithServerBehaviour(fake.Identity).WithReturnManagedFields().
			WithStatusSubresource(db).WithObjects(db, credentials).Build(),
		Provider: &provider.Client{URL: "http://provider.test", HTTP: &http.Client{Transport: w}},
		Cluster:  "berlin", Poll: 10 * time.Second, CreateWait: time.Hour,
	}
	req := ctrl.Request{NamespacedName: client.ObjectKeyFromObject(db)}
	// want has the writes, the reason, the size in the status, the number of Secrets, and the timer.
	step := func(refused, want string) {
		t.Helper()
		w.refused, w.writes = refused, nil
		result, err := r.Reconcile(ctx, req)
		var secrets corev1.SecretList
		must(t, errors.Join(r.Get(ctx, req.NamespacedName, db), r.List(ctx, &secrets)))
		reason := meta.FindStatusCondition(db.Status.Conditions, "Ready").Reason
		got := fmt.Sprintf("%v %s %d %d %v", w.writes, reason, db.Status.Gigabytes, len(secrets.Items), result.RequeueAfter)
		wantEqual(t, fmt.Sprint("a reconcile with the error ", err), got, want)
	}
	step("", "[POST] Unavailable 0 2 1s")
	wantEqual(t, "the name at the provider", w.Databases()[0].Name, "berlin.a.shop")
	step("PUT", "[PUT] Retrying 0 2 0s")
	step("", "[PUT] Reconciled 10 3 10s")
	step("", "[] Reconciled 10 3 10s")
	must(t, r.Delete(ctx, db))
	step("DELETE", "[DELETE] Retrying 10 3 0s")

	req.Name = "absent"
	_, err := r.Reconcile(ctx, req)
	must(t, err)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantEqual[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if !equality.Semantic.DeepEqual(got, want) {
		t.Errorf("%s:\n got %+v\nwant %+v", what, got, want)
	}
}
