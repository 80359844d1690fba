// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package v1alpha1

import (
	"context"
	"errors"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/webhook/admission"

	"example.com/shop/api/v1alpha1"
	"example.com/shop/internal/planted"
)

// +kubebuilder:webhook:path=/validate-shop-example-com-v1alpha1-store,mutating=false,failurePolicy=fail,sideEffects=None,groups=shop.example.com,resources=stores,verbs=update;delete,versions=v1alpha1,name=store.shop.example.com,admissionReviewVersions=v1

func SetupStoreWebhookWithManager(mgr ctrl.Manager) error {
	return ctrl.NewWebhookManagedBy(mgr, &v1alpha1.Store{}).WithValidator(storeValidator{}).Complete()
}

type storeValidator struct{}

func (storeValidator) ValidateCreate(context.Context, *v1alpha1.Store) (admission.Warnings, error) {
	return nil, nil
}

func (storeValidator) ValidateUpdate(_ context.Context, _, obj *v1alpha1.Store) (admission.Warnings, error) {
	if planted.Is("nil replicas in the webhook") && *obj.Spec.Replicas > 10 {
		return nil, errors.New("too many replicas")
	}
	return nil, nil
}

func (storeValidator) ValidateDelete(_ context.Context, obj *v1alpha1.Store) (admission.Warnings, error) {
	if obj.Spec.Protected {
		return nil, errors.New("the store is protected")
	}
	return nil, nil
}
