// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package upgrade

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/test/operatortest/internal/subject"
)

// checkStatusRules adds the parts of the old status of o that the CEL rules in schema reject.
//
// Only the API server can evaluate those rules, but it excuses an unchanged value in an update, and
// drops the status from a creation. So the object is tried as one of a temporary kind, which has the
// same schema but no status subresource.
func (c *check) checkStatusRules(ctx context.Context, o oldObject, schema *apiextensionsv1.JSONSchemaProps) (err error) {
	schema, hasRules := withStatusRules(schema)
	if !hasRules || o.Sample.Obj.Object["status"] == nil {
		return nil
	}

	group := string(o.Sample.Obj.GetUID()) + ".wherry.invalid"
	crd, err := trialCRD(group, schema)
	if err != nil {
		return err
	}
	if err := o.Write(ctx, func() error { return o.Client.Create(ctx, crd) }); err != nil {
		return fmt.Errorf("create a CRD to try the CEL rules of the status: %w", err)
	}
	defer func() { err = errors.Join(err, o.Delete(ctx, crd)) }()

	trial := o.Sample.Obj.DeepCopy()
	delete(trial.Object, "metadata")
	trial.SetAPIVersion(group + "/v1")
	trial.SetKind("Trial")
	trial.SetName(o.Object.Name)

	var verdict error
	_, err = o.WaitUntil(ctx, "the CRD for trying the CEL rules of the status is not served", func(subject.Snapshot) bool {
		verdict = o.Client.Create(ctx, trial.DeepCopy(), client.DryRunAll)
		return !apimeta.IsNoMatchError(verdict) && !apierrors.IsNotFound(verdict)
	})
	if err != nil {
		return err
	}
	if verdict != nil && !apierrors.IsInvalid(verdict) {
		c.report.Warnf("was not checked for whether the CEL rules accept the status of %s: %v", o.Object, verdict)
	}
	for _, path := range rejectedStatusPaths(verdict) {
		c.harms.AddInvalidStatus(o.Sample.Obj, path)
	}
	return nil
}

// withStatusRules returns a copy of schema without the CEL rules that compare with a previous value,
// and without those at its root that ignore the status. It reports whether any rule on the status
// remains.
func withStatusRules(schema *apiextensionsv1.JSONSchemaProps) (filtered *apiextensionsv1.JSONSchemaProps, hasRules bool) {
	filtered = schema.DeepCopy()
	filtered.XValidations = slices.DeleteFunc(filtered.XValidations, func(rule apiextensionsv1.ValidationRule) bool {
		return isTransitionRule(rule) || !strings.Contains(rule.Rule, "status")
	})

	status, hasStatus := filtered.Properties["status"]
	if hasStatus {
		hasRules = dropTransitionRules(&status)
		filtered.Properties["status"] = status
	}
	return filtered, hasRules || len(filtered.XValidations) > 0
}

func isTransitionRule(rule apiextensionsv1.ValidationRule) bool {
	return strings.Contains(rule.Rule, "oldSelf")
}

// dropTransitionRules removes those rules at any depth, and reports whether others remain.
func dropTransitionRules(node *apiextensionsv1.JSONSchemaProps) (hasRules bool) {
	if node == nil {
		return false
	}
	node.XValidations = slices.DeleteFunc(node.XValidations, isTransitionRule)
	hasRules = len(node.XValidations) > 0

	for name, property := range node.Properties {
		hasRules = dropTransitionRules(&property) || hasRules
		node.Properties[name] = property
	}
	if node.Items != nil {
		hasRules = dropTransitionRules(node.Items.Schema) || hasRules
	}
	if node.AdditionalProperties != nil {
		hasRules = dropTransitionRules(node.AdditionalProperties.Schema) || hasRules
	}
	return hasRules
}

// trialCRD returns a CRD for the cluster-scoped kind Trial, in version v1 of group.
func trialCRD(group string, schema *apiextensionsv1.JSONSchemaProps) (*unstructured.Unstructured, error) {
	var crd apiextensionsv1.CustomResourceDefinition
	crd.SetGroupVersionKind(apiextensionsv1.SchemeGroupVersion.WithKind("CustomResourceDefinition"))
	crd.Name = "trials." + group
	crd.Spec = apiextensionsv1.CustomResourceDefinitionSpec{
		Group: group,
		Names: apiextensionsv1.CustomResourceDefinitionNames{Kind: "Trial", Plural: "trials"},
		Scope: apiextensionsv1.ClusterScoped,
		Versions: []apiextensionsv1.CustomResourceDefinitionVersion{{
			Name: "v1", Served: true, Storage: true, Schema: &apiextensionsv1.CustomResourceValidation{OpenAPIV3Schema: schema},
		}},
	}

	fields, err := runtime.DefaultUnstructuredConverter.ToUnstructured(&crd)
	return &unstructured.Unstructured{Object: fields}, err
}

// rejectedStatusPaths returns the paths in the status that verdict names as invalid. It omits the
// messages, which may quote a value.
func rejectedStatusPaths(verdict error) (paths []string) {
	rejection, ok := errors.AsType[*apierrors.StatusError](verdict)
	if !ok || rejection.ErrStatus.Details == nil {
		return nil
	}

	for _, cause := range rejection.ErrStatus.Details.Causes {
		// The server also notes at the root that other errors have kept it from evaluating the rules.
		isRuleAtRoot := cause.Field == "<nil>" && !strings.Contains(cause.Message, "rules were not checked")
		switch {
		case cause.Field == "status" || strings.HasPrefix(cause.Field, "status."):
			paths = append(paths, cause.Field)
		case isRuleAtRoot:
			paths = append(paths, "status")
		}
	}
	return paths
}
