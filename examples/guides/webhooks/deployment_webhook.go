// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package v1

import (
	"context"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/webhook/admission"
)

// SetupDeploymentWebhookWithManager registers the validator.
func SetupDeploymentWebhookWithManager(mgr ctrl.Manager) error {
	return ctrl.NewWebhookManagedBy(mgr, &appsv1.Deployment{}).WithValidator(&DeploymentValidator{}).Complete()
}

// +kubebuilder:webhook:path=/validate-apps-v1-deployment,mutating=false,failurePolicy=fail,sideEffects=None,groups=apps,resources=deployments,verbs=create;update,versions=v1,name=vdeployment-v1.kb.io,admissionReviewVersions=v1,patch=`{"namespaceSelector":{"matchExpressions":[{"key":"kubernetes.io/metadata.name","operator":"NotIn","values":["kube-system","mesh-system"]},{"key":"control-plane","operator":"NotIn","values":["true"]},{"key":"kubernetes.azure.com/managedby","operator":"NotIn","values":["aks"]}]}}`

// DeploymentValidator requires a team label and forbids host networking.
type DeploymentValidator struct{}

func (*DeploymentValidator) check(obj *appsv1.Deployment) field.ErrorList {
	var errs field.ErrorList
	if obj.Labels["team"] == "" {
		path := field.NewPath("metadata", "labels").Key("team")
		errs = append(errs,
			field.Required(path, "add the label team, with the team that runs this Deployment"))
	}
	if obj.Spec.Template.Spec.HostNetwork {
		path := field.NewPath("spec", "template", "spec", "hostNetwork")
		errs = append(errs, field.Invalid(path, true, "use a Service instead"))
	}
	return errs
}

// ValidateCreate checks a new Deployment.
func (v *DeploymentValidator) ValidateCreate(_ context.Context, obj *appsv1.Deployment) (admission.Warnings, error) {
	return nil, v.check(obj).ToAggregate()
}

// ValidateUpdate rejects new violations but tolerates existing ones, so that an object that
// predates a rule can still be changed and deleted.
func (v *DeploymentValidator) ValidateUpdate(
	_ context.Context, old, obj *appsv1.Deployment,
) (admission.Warnings, error) {
	added := v.check(obj)
	for _, known := range v.check(old) {
		added = slices.DeleteFunc(added, func(err *field.Error) bool {
			return err.Error() == known.Error()
		})
	}
	return nil, added.ToAggregate()
}

// ValidateDelete is never called, because the marker lists only create and update.
func (*DeploymentValidator) ValidateDelete(context.Context, *appsv1.Deployment) (admission.Warnings, error) {
	return nil, nil
}
