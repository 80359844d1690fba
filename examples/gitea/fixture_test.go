// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	gitea "gitea.dev/sdk"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/examples/gitea/api"
	"github.com/wherry-dev/wherry/internal/manifest"
)

// A fixture is a namespace, a user of Gitea, and the Secret with that user's token.
type fixture struct {
	*testing.T
	namespace string
	token     *corev1.Secret
	sdk       *gitea.Client // acts as the same user, but bypasses the proxy

	// These are the objects of sample.yaml, which a test must create. The organization's name in Gitea
	// is unique to the test.
	org  *api.Organization
	team *api.Team
	app  *api.Application

	mu        sync.Mutex
	requests  []string // of the operator, such as "GET /teams/1"
	intercept interceptor
}

// An interceptor answers a request of the operator. It can call forward to pass it to Gitea.
type interceptor func(w http.ResponseWriter, req *http.Request, forward func(http.ResponseWriter))

func newParallelFixture(t *testing.T) *fixture {
	t.Parallel()
	return newFixture(t)
}

func newFixture(t *testing.T) *fixture {
	f := &fixture{T: t, org: &api.Organization{}, team: &api.Team{}, app: &api.Application{}}
	namespace := &corev1.Namespace{GenerateName: "test-"}
	f.create(namespace)
	f.namespace = namespace.Name

	output, err := runGitea("admin", "user", "create", "--username", f.namespace, "--email", f.namespace+"@example.com",
		"--random-password", "--must-change-password=false", "--access-token",
		"--access-token-scopes", "write:organization,write:user,write:repository")
	f.must(err)
	words := strings.Fields(output)
	token := words[len(words)-1]
	f.sdk, err = gitea.NewClient(giteaURL, gitea.SetToken(token), gitea.SetHTTPClient(&http.Client{Timeout: patience}))
	f.must(err)
	f.token = &corev1.Secret{Namespace: f.namespace, Name: "gitea", Data: map[string][]byte{"token": []byte(token)}}
	f.create(f.token)
	fixtures.Store("token "+token, f)

	samples, err := manifest.Read("sample.yaml")
	f.must(err)
	for i, obj := range []client.Object{f.org, f.team, f.app} {
		f.must(samples[i].Into(obj))
		obj.SetNamespace(f.namespace)
	}
	f.org.Spec.Name = "shop-" + f.namespace

	t.Cleanup(f.finish)
	return f
}

// finish shows the operator's log after a failure, and ends the polls of the test's objects.
func (f *fixture) finish() {
	if f.Failed() {
		log, _ := os.ReadFile(inWorkDir("operator.log"))
		lines := slices.DeleteFunc(strings.Split(string(log), "\n"), func(line string) bool { return !strings.Contains(line, f.namespace) })
		f.Logf("the end of the operator's log:\n%s", strings.Join(lines[max(0, len(lines)-10):], "\n"))
	}
	f.setInterceptor(nil)
	f.must(client.IgnoreNotFound(live.Delete(context.Background(), &corev1.Namespace{Name: f.namespace})))
}

func (f *fixture) serve(w http.ResponseWriter, req *http.Request, forward func(http.ResponseWriter)) {
	f.mu.Lock()
	f.requests = append(f.requests, req.Method+" "+strings.TrimPrefix(req.URL.Path, "/api/v1"))
	intercept := f.intercept
	f.mu.Unlock()

	if intercept == nil {
		forward(w)
		return
	}
	intercept(w, req, forward)
}

func (f *fixture) setInterceptor(intercept interceptor) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.intercept = intercept
}

// sent returns the operator's requests that start with one of the prefixes.
func (f *fixture) sent(prefixes ...string) (matches []string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, request := range f.requests {
		if slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(request, prefix) }) {
			matches = append(matches, request)
		}
	}
	return matches
}

func (f *fixture) writes() []string { return f.sent("POST", "PATCH", "PUT", "DELETE") }

// awaitMore waits until the operator has sent n further requests that start with prefix.
func (f *fixture) awaitMore(n int, prefix string) {
	f.Helper()
	want := len(f.sent(prefix)) + n
	f.eventually(func() error {
		if got := len(f.sent(prefix)); got < want {
			return fmt.Errorf("got %d requests like %q, want %d", got, prefix, want)
		}
		return nil
	})
}

func (f *fixture) must(errs ...error) {
	f.Helper()
	if err := errors.Join(errs...); err != nil {
		f.Fatal(err)
	}
}

// eventually polls check until it succeeds.
func (f *fixture) eventually(check func() error) {
	f.Helper()
	for deadline := time.Now().Add(patience); ; time.Sleep(100 * time.Millisecond) {
		err := check()
		if err == nil {
			return
		}
		if time.Now().After(deadline) {
			f.Fatalf("after %s: %v", patience, err)
		}
	}
}

func (f *fixture) create(objects ...client.Object) {
	f.Helper()
	for _, obj := range objects {
		f.must(live.Create(f.Context(), obj))
	}
}

// deploy creates objects, and waits until they are Ready.
func (f *fixture) deploy(objects ...client.Object) {
	f.Helper()
	f.create(objects...)
	for _, obj := range objects {
		f.awaitReason(obj, "Reconciled")
	}
}

func (f *fixture) patch(obj client.Object, format string, args ...any) {
	f.Helper()
	f.must(live.Patch(f.Context(), obj, client.RawPatch(types.MergePatchType, fmt.Appendf(nil, format, args...))))
}

// remove deletes objects one after the other, and waits until each is gone.
func (f *fixture) remove(objects ...client.Object) {
	f.Helper()
	for _, obj := range objects {
		f.must(live.Delete(f.Context(), obj))
		f.awaitGone(obj)
	}
}

func (f *fixture) awaitGone(obj client.Object) {
	f.Helper()
	f.eventually(func() error { return f.checkGone(obj) })
}

func (f *fixture) checkGone(obj client.Object) error {
	if err := live.Get(f.Context(), client.ObjectKeyFromObject(obj), obj); !apierrors.IsNotFound(err) {
		return fmt.Errorf("got the error %v and %+v, want NotFound", err, obj)
	}
	return nil
}

// awaitReason waits until Ready has the reason for the current spec, and a message that contains each
// of parts. It updates obj, and returns the message.
func (f *fixture) awaitReason(obj client.Object, reason string, parts ...string) (message string) {
	f.Helper()
	f.eventually(func() (err error) {
		message, err = f.checkReason(obj, reason, parts...)
		return err
	})
	return message
}

func (f *fixture) checkReason(obj client.Object, reason string, parts ...string) (message string, _ error) {
	if err := live.Get(f.Context(), client.ObjectKeyFromObject(obj), obj); err != nil {
		return "", err
	}
	var conditions []metav1.Condition
	switch obj := obj.(type) {
	case *api.Organization:
		conditions = obj.Status.Conditions
	case *api.Team:
		conditions = obj.Status.Conditions
	case *api.Application:
		conditions = obj.Status.Conditions
	}

	ready := meta.FindStatusCondition(conditions, "Ready")
	isMissing := func(part string) bool { return !strings.Contains(ready.Message, part) }
	if ready == nil || ready.ObservedGeneration != obj.GetGeneration() || ready.Reason != reason || slices.ContainsFunc(parts, isMissing) {
		return "", fmt.Errorf("%s has the condition %+v, want the reason %s and the text %q", obj.GetName(), ready, reason, parts)
	}
	return ready.Message, nil
}

// runCommandIn carries out the kubectl annotate command in a message of obj's status.
func (f *fixture) runCommandIn(message string, obj client.Object) {
	f.Helper()
	_, annotation, _ := strings.CutLast(message, "--overwrite ")
	annotation, _, _ = strings.Cut(annotation, " ")
	key, value, found := strings.Cut(annotation, "=")
	if !found {
		f.Fatalf("got the message %q, want one with a command", message)
	}
	f.patch(obj, `{"metadata":{"annotations":{%q:%q}}}`, key, value)
}

// anotherTeam returns a new object like the sample's Team.
func (f *fixture) anotherTeam(name string) *api.Team {
	team := &api.Team{Namespace: f.namespace, Name: name, Spec: *f.team.Spec.DeepCopy()}
	team.Spec.Name = name
	return team
}

// The remaining methods act in Gitea, as a person would. They avoid the example's code, which they judge.

// giteaCall fails the test if a call of the SDK has failed.
func (f *fixture) giteaCall(_ *gitea.Response, err error) {
	f.Helper()
	f.must(err)
}

// giteaResult does the same for a call that has a result.
func (f *fixture) giteaResult[T any](result T, _ *gitea.Response, err error) T {
	f.Helper()
	f.must(err)
	return result
}

func (f *fixture) createOrgInGitea(name string) *gitea.Organization {
	f.Helper()
	return f.giteaResult(f.sdk.Organizations.CreateOrg(f.Context(), gitea.CreateOrgOption{
		Name: name, FullName: "By hand", Description: "Ours since 2019", Website: "https://example.com",
	}))
}

func (f *fixture) createTeamInGitea(org, name, description string) *gitea.Team {
	f.Helper()
	return f.giteaResult(f.sdk.Organizations.CreateTeam(f.Context(), org, gitea.CreateTeamOption{
		Name: name, Description: description, Permission: gitea.AccessModeRead, UnitsMap: map[string]string{"repo.wiki": "read"},
	}))
}

func (f *fixture) orgInGitea() *gitea.Organization {
	f.Helper()
	return f.giteaResult(f.sdk.Organizations.GetOrg(f.Context(), f.org.Spec.Name))
}

func (f *fixture) teamInGitea(id int64) *gitea.Team {
	f.Helper()
	return f.giteaResult(f.sdk.Organizations.GetTeam(f.Context(), id))
}

// checkGiteaHas compares all of the user's resources with want, in which an organization is "ORG", a
// team "ORG/TEAM", and an application "app NAME". It leaves out the owners' teams, and the part of
// each name that is unique to the test.
func (f *fixture) checkGiteaHas(want ...string) error {
	var got []string
	orgs := f.readPages(func(page gitea.ListOptions) ([]*gitea.Organization, *gitea.Response, error) {
		return f.sdk.Organizations.ListMyOrgs(f.Context(), gitea.ListOrgsOptions{ListOptions: page})
	})
	for _, org := range orgs {
		name := strings.TrimSuffix(org.Name, "-"+f.namespace)
		got = append(got, name)
		teams := f.readPages(func(page gitea.ListOptions) ([]*gitea.Team, *gitea.Response, error) {
			return f.sdk.Organizations.ListOrgTeams(f.Context(), org.Name, gitea.ListTeamsOptions{ListOptions: page})
		})
		for _, team := range teams {
			if team.Name != "Owners" {
				got = append(got, name+"/"+team.Name)
			}
		}
	}
	apps := f.readPages(func(page gitea.ListOptions) ([]*gitea.OAuth2Application, *gitea.Response, error) {
		return f.sdk.OAuth2.ListApplications(f.Context(), gitea.ListApplicationsOptions{ListOptions: page})
	})
	for _, app := range apps {
		got = append(got, "app "+strings.Fields(app.Name)[0])
	}

	slices.Sort(got)
	if want = slices.Sorted(slices.Values(want)); !slices.Equal(got, want) {
		return fmt.Errorf("the server has %q, want %q", got, want)
	}
	return nil
}

func (f *fixture) readPages[T any](list func(gitea.ListOptions) ([]T, *gitea.Response, error)) (all []T) {
	for page := 1; len(all) == (page-1)*pageSize; page++ {
		all = append(all, f.giteaResult(list(gitea.ListOptions{Page: page, PageSize: pageSize}))...)
	}
	return all
}
