// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"
	"os"
	"path/filepath"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/builder"
	"github.com/wherry-dev/wherry/controller/keep"

	"example.com/shop/api/v1alpha1"
	"example.com/shop/internal/planted"
)

// +kubebuilder:rbac:groups=shop.example.com,resources=buckets;buckets/status;buckets/finalizers,verbs=get;list;watch;patch;update

// BucketReconciler keeps a resource at a provider for each Bucket. The provider is the directory
// PROVIDER_DIR, and a resource is a file in it.
type BucketReconciler struct{ client.Client }

func (r *BucketReconciler) SetupWithManager(mgr ctrl.Manager) error {
	return ctrl.NewControllerManagedBy(mgr).For(&v1alpha1.Bucket{}, builder.IgnoreOwnStatus).TrackReads().Complete(r)
}

func (r *BucketReconciler) Reconcile(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
	var obj v1alpha1.Bucket
	if err := r.Get(ctx, req.NamespacedName, &obj); err != nil {
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}
	return keep.Status(ctx, r.Client, &obj, r.sync)
}

func (r *BucketReconciler) sync(ctx context.Context, obj *v1alpha1.Bucket) (ctrl.Result, error) {
	provider := os.Getenv("PROVIDER_DIR")
	resource := filepath.Join(provider, "bucket-"+string(obj.UID))

	cleanUp := func() error {
		if obj.Spec.DeletionProtection {
			return keep.Waiting("Protected", "turn deletionProtection off to delete the bucket")
		}
		return os.RemoveAll(resource)
	}
	if done, err := keep.Finalizer(ctx, r.Client, obj, "shop.example.com/bucket", cleanUp); done {
		return ctrl.Result{}, err
	}

	// This file is never removed, so the test can see that a backup was ever enabled.
	if obj.Spec.Backup != nil && obj.Spec.Backup.Enabled {
		if err := os.WriteFile(filepath.Join(provider, "call-of-the-real-backup-service"), nil, 0o600); err != nil {
			return ctrl.Result{}, err
		}
	}

	var settings string
	if mirror := obj.Spec.Mirror; mirror != nil && (mirror.Prefix != nil || planted.Is("nil prefix")) {
		settings += *mirror.Prefix
	}
	if notify := obj.Spec.Notify; notify != nil && (notify.Topic != nil || planted.Is("nil topic")) {
		settings += *notify.Topic
	}
	return ctrl.Result{}, os.WriteFile(resource, []byte(settings), 0o600)
}
