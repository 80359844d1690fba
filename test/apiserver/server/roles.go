// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"time"

	rbacv1 "k8s.io/api/rbac/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	rbacclient "k8s.io/client-go/kubernetes/typed/rbac/v1"
	rbaclisters "k8s.io/client-go/listers/rbac/v1"

	"github.com/wherry-dev/wherry/test/apiserver/controllers"
)

// rolesLimit is how long the server waits for aggregated ClusterRoles at startup. It must fit
// comfortably within envtest's 20-second start timeout.
const rolesLimit = 10 * time.Second

// aggregateRoles fills in the aggregated ClusterRoles, such as "edit", during startup. It runs the
// role aggregation controller on its own until they are complete, because that would take several
// times as long if all the other controllers were listing their objects at the same time.
func (s *Server) aggregateRoles(ctx context.Context) error {
	if !slices.Contains(s.parts.options.controllerNames(), controllers.RoleAggregation) {
		return nil
	}

	set, err := controllers.Start(ctx, s.loopback, controllers.RoleAggregation)
	if err != nil {
		return err
	}
	defer set.Stop()
	return s.awaitRoles(ctx)
}

// awaitRoles waits until aggregated ClusterRoles, such as "edit", have all their rules.
//
// If they are still incomplete after rolesLimit, it adds a note for the user and lets startup
// continue. A stored webhook or admission policy may be rejecting the controller's writes, and the
// user needs a running server in order to remove it.
func (s *Server) awaitRoles(ctx context.Context) error {
	pollCtx, cancel := context.WithTimeout(ctx, rolesLimit)
	defer cancel()

	var aggregationErr error
	err := poll(pollCtx, func() error {
		roles, err := s.clusterRoles(pollCtx)
		if err != nil {
			return err
		}
		aggregationErr = checkAggregation(roles)
		return aggregationErr
	})

	// Return the error only if startup was cancelled or the roles could never be read.
	if err == nil || ctx.Err() != nil || aggregationErr == nil {
		return err
	}

	s.notes = append(s.notes, fmt.Sprintf("after %v, %v: check whether a webhook or an admission policy rejects ClusterRole updates, "+
		"or the disk is full", rolesLimit, aggregationErr))
	return nil
}

// clusterRoles returns the ClusterRoles from the RBAC authorizer's informer. If there is no such
// informer, it lists them through the API.
func (s *Server) clusterRoles(ctx context.Context) ([]*rbacv1.ClusterRole, error) {
	if informer, ok := s.informed["/registry/clusterroles/"]; ok {
		return rbaclisters.NewClusterRoleLister(informer.GetIndexer()).List(labels.Everything())
	}

	client, err := rbacclient.NewForConfig(s.loopback)
	if err != nil {
		return nil, err
	}
	list, err := client.ClusterRoles().List(ctx, metav1.ListOptions{})
	if apierrors.IsNotFound(err) {
		return nil, nil // a flag has turned the API off
	}
	if err != nil {
		return nil, err
	}

	roles := make([]*rbacv1.ClusterRole, len(list.Items))
	for i := range list.Items {
		roles[i] = &list.Items[i]
	}
	return roles, nil
}

// checkAggregation returns an error unless each aggregated role contains all the rules of the roles
// that its selectors match.
func checkAggregation(roles []*rbacv1.ClusterRole) error {
	for _, role := range roles {
		if role.AggregationRule == nil {
			continue
		}
		for _, term := range role.AggregationRule.ClusterRoleSelectors {
			selector, err := metav1.LabelSelectorAsSelector(&term)
			if err != nil {
				return fmt.Errorf("the ClusterRole %s has an invalid selector: %w", role.Name, err)
			}

			for _, source := range roles {
				if selector.Matches(labels.Set(source.Labels)) && !hasRules(role, source.Rules) {
					return fmt.Errorf("the ClusterRole %s is missing the rules of %s", role.Name, source.Name)
				}
			}
		}
	}
	return nil
}

func hasRules(role *rbacv1.ClusterRole, rules []rbacv1.PolicyRule) bool {
	for _, rule := range rules {
		if !slices.ContainsFunc(role.Rules, func(r rbacv1.PolicyRule) bool { return reflect.DeepEqual(r, rule) }) {
			return false
		}
	}
	return true
}
