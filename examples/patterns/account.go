// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package patterns

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/util/workqueue"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/cluster/recorder"
	"github.com/wherry-dev/wherry/controller"
	"github.com/wherry-dev/wherry/controller/builder"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/examples/patterns/api"
)

// +kubebuilder:rbac:groups=patterns.example.com,resources=accounts,verbs=get;list;watch;patch
// +kubebuilder:rbac:groups=patterns.example.com,resources=accounts/status,verbs=patch
// +kubebuilder:rbac:groups=patterns.example.com,resources=accounts/finalizers,verbs=update
// +kubebuilder:rbac:groups=patterns.example.com,resources=instances,verbs=get;list;watch
// +kubebuilder:rbac:groups=apps,resources=statefulsets,verbs=get;list;watch
// +kubebuilder:rbac:groups="",resources=secrets,verbs=get;list;watch;create;patch;delete
// +kubebuilder:rbac:groups=events.k8s.io,resources=events,verbs=create;patch

const (
	// accountPoll is the time between two checks of an account, because the server sends no events.
	accountPoll = 5 * time.Minute

	// accountComment marks the accounts that the operator has created. Without it, an Account named
	// "admin" would take over the server's administrator, and drop it.
	accountComment = "managed by patterns.example.com"
)

var (
	errInstanceGone = errors.New("does not exist or is being deleted")
	errInstanceDown = errors.New("is suspended or has no ready pod")
)

// Login is the address of an Instance's server, and the credentials for it.
type Login struct{ Host, User, Password string }

// ServerAccount is an account as the server describes it.
type ServerAccount struct {
	Name     string
	Comment  string
	ReadOnly bool
	Password string // empty in the result of Find, because no server reveals it
}

// Server is your client for the servers of all Instances. Its methods return once their change has
// taken effect, and return keep.Stalled if the server refuses the login.
type Server interface {
	// Find returns nil and no error if the account does not exist.
	Find(ctx context.Context, login Login, name string) (*ServerAccount, error)
	Create(ctx context.Context, login Login, account ServerAccount) error
	Update(ctx context.Context, login Login, account ServerAccount) error
	Drop(ctx context.Context, login Login, name string) error

	// Accepts reports whether a login succeeds. A refusal is not an error here.
	Accepts(ctx context.Context, login Login) (bool, error)
}

// AccountReconciler shows how to manage something inside a server that the same operator runs.
// Unlike a provider, that server can be suspended or deleted before the cleanup has used it.
type AccountReconciler struct {
	client.Client
	Server Server

	// Timeout limits each reconcile, and so the server's calls.
	Timeout time.Duration

	events recorder.EventRecorder
}

// SetupWithManager adds the controller. Because of TrackReads, an Account is reconciled as soon as
// its Instance starts, stops or is deleted.
func (r *AccountReconciler) SetupWithManager(mgr ctrl.Manager) error {
	if r.Server == nil || r.Timeout <= 0 {
		return errors.New("the AccountReconciler needs a Server and a Timeout")
	}
	r.events = mgr.GetEventRecorder("account")

	backoff := workqueue.NewTypedItemExponentialFailureRateLimiter[ctrl.Request](
		time.Second, accountPoll)
	return ctrl.NewControllerManagedBy(mgr).
		For(&api.Account{}, builder.IgnoreOwnStatus).
		TrackReads().
		WithOptions(controller.Options{RateLimiter: backoff, ReconciliationTimeout: r.Timeout}).
		Complete(r)
}

// Reconcile reads an Account, calls sync, and writes the result into the Account's status.
func (r *AccountReconciler) Reconcile(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
	var account api.Account
	if err := r.Get(ctx, req.NamespacedName, &account); err != nil {
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}

	return keep.Status(ctx, r.Client, &account,
		func(ctx context.Context, account *api.Account) (ctrl.Result, error) {
			return ctrl.Result{RequeueAfter: accountPoll}, r.sync(ctx, account)
		})
}

// sync creates, updates or drops the account.
func (r *AccountReconciler) sync(ctx context.Context, obj *api.Account) error {
	// A failed login must not end the reconcile, because some deletions finish without the server.
	login, loginErr := r.login(ctx, obj)
	account := keep.External[ServerAccount]{
		Condition: "Created",
		Find: func() (*ServerAccount, error) {
			if loginErr != nil {
				return nil, loginErr
			}
			return r.find(ctx, login, obj.Name)
		},
		CreateWait:  r.Timeout, // names are unique, and a new account shows at once
		NeedsPerson: accountNeedsPerson,
		Retain:      obj.Spec.DeletionPolicy != "Delete",
		Recreate:    true, // a new or restored volume may lack the account, which holds no data

		// Find looks only in the Instance's server, which no other cluster can reach.
		NoPlace:   true,
		NoCluster: true,
	}

	cleanUp := func() error {
		if errors.Is(loginErr, errInstanceGone) {
			r.reportLeftBehind(ctx, obj)
			return nil
		}
		return account.Delete(ctx, r.Client, obj, func(found *ServerAccount) error {
			return r.Server.Drop(ctx, login, found.Name)
		})
	}
	done, err := keep.Finalizer(ctx, r.Client, obj, "patterns.example.com/account", cleanUp)
	if done {
		return err
	}

	password, err := r.applyPassword(ctx, obj)
	if err != nil {
		return err
	}
	desired := ServerAccount{
		Name: obj.Name, Comment: accountComment, ReadOnly: obj.Spec.ReadOnly, Password: password,
	}
	create := func() error { return r.Server.Create(ctx, login, desired) }
	found, err := account.Ensure(ctx, r.Client, obj, create)
	if err != nil {
		return err
	}

	accepted, err := r.Server.Accepts(ctx, Login{Host: login.Host, User: obj.Name, Password: password})
	if err != nil || (accepted && found.ReadOnly == desired.ReadOnly) {
		return err
	}
	return r.Server.Update(ctx, login, desired)
}

// applyPassword returns the account's password, which it generates and stores before the server
// learns it. The Secret is Disposable, because the administrator can always set a new password.
func (r *AccountReconciler) applyPassword(ctx context.Context, obj *api.Account) (string, error) {
	secret := &corev1.Secret{
		Namespace: obj.Namespace,
		Name:      obj.Name + "-account",
		Data:      map[string][]byte{"password": []byte(rand.Text())},
	}
	children := keep.Children{
		FieldOwner: "account-controller",
		Kinds:      []client.ObjectList{&corev1.SecretList{}},
	}
	err := children.Apply(ctx, r.Client, obj, keep.With(secret, keep.Once, keep.Disposable))
	if err != nil {
		return "", err
	}

	if len(secret.Data["password"]) == 0 {
		return "", keep.Stalled("PasswordMissing",
			"Secret %s has no password: set one, or delete the Secret to get a new one", secret.Name)
	}
	return string(secret.Data["password"]), nil
}

// login returns the Login of the Account's Instance if its server runs. Otherwise the error is
// errInstanceGone if the server will not come back, and errInstanceDown if it may.
func (r *AccountReconciler) login(ctx context.Context, obj *api.Account) (Login, error) {
	key := client.ObjectKey{Namespace: obj.Namespace, Name: obj.Spec.Instance}
	gone := keep.Waiting("InstanceMissing", "Instance %s %w", key.Name, errInstanceGone)

	var instance api.Instance
	if err := r.Get(ctx, key, &instance); apierrors.IsNotFound(err) {
		return Login{}, gone
	} else if err != nil {
		return Login{}, err
	}

	// Look at the StatefulSet, because the Instance's Ready condition can be false while it serves.
	var server appsv1.StatefulSet
	if err := r.Get(ctx, key, &server); client.IgnoreNotFound(err) != nil {
		return Login{}, err
	}
	serverRuns := metav1.IsControlledBy(&server, &instance) &&
		server.DeletionTimestamp == nil && server.Status.ReadyReplicas > 0

	switch {
	case serverRuns:
		return r.readLogin(ctx, &instance)
	case instance.DeletionTimestamp != nil:
		return Login{}, gone
	case obj.DeletionTimestamp != nil:
		return Login{}, keep.Waiting("InstanceDown", "Instance %s %w: start it, or set "+
			"spec.deletionPolicy to Retain to leave the account in it", key.Name, errInstanceDown)
	}
	return Login{}, keep.Waiting("InstanceDown", "Instance %s %w", key.Name, errInstanceDown)
}

// readLogin reads the Instance's password.
func (r *AccountReconciler) readLogin(ctx context.Context, instance *api.Instance) (Login, error) {
	var secret corev1.Secret
	key := client.ObjectKey{Namespace: instance.Namespace, Name: instance.Name + "-password"}
	if err := r.Get(ctx, key, &secret); client.IgnoreNotFound(err) != nil {
		return Login{}, err
	}

	password := string(secret.Data["password"])
	if password == "" {
		return Login{}, keep.Stalled("PasswordMissing", "restore the password in Secret %s", key.Name)
	}
	host := fmt.Sprintf("%s.%s.svc", instance.Name, instance.Namespace)
	return Login{Host: host, User: "admin", Password: password}, nil
}

// find looks up an account, and refuses one that the operator has not created.
func (r *AccountReconciler) find(
	ctx context.Context, login Login, name string,
) (*ServerAccount, error) {
	found, err := r.Server.Find(ctx, login, name)
	if found != nil && found.Comment != accountComment {
		return nil, keep.Stalled("NameTaken", "the account %s belongs to somebody else", name)
	}
	return found, err
}

// accountNeedsPerson reports whether a lookup can keep failing until somebody acts. keep.External
// then lets an Account go that has never had an account, and makes any other deletion wait.
func accountNeedsPerson(err error) bool {
	condition, _, _ := keep.StateOf(err)
	return condition == "Stalled" || errors.Is(err, errInstanceDown)
}

// reportLeftBehind says that the cleanup could not reach the account. It also logs that, because a
// terminating namespace accepts no events.
func (r *AccountReconciler) reportLeftBehind(ctx context.Context, obj *api.Account) {
	message := fmt.Sprintf("Instance %s is gone, so nothing was dropped. If PVC %[1]s-data or its "+
		"volume was retained and has the account %s, it stays there", obj.Spec.Instance, obj.Name)
	ctrl.LoggerFrom(ctx).Info(message)
	r.events.Eventf(obj, nil, corev1.EventTypeWarning, "LeftOnVolume", "Delete", "%s", message)
}
