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

// rolesLimit is how long a start waits for aggregated roles. envtest gives a start 20 seconds.
const rolesLimit = 10 * time.Second

// aggregateRoles runs only the controller for aggregated roles, until they are complete. Beside the
// first lists of all other controllers, that would take several times as long.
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

// awaitRoles waits until aggregated roles such as edit have all their rules. After rolesLimit, it
// leaves a note instead: a stored webhook or policy may reject the controller's writes, and only a
// running server lets the user remove it.
func (s *Server) awaitRoles(ctx context.Context) error {
	limited, cancel := context.WithTimeout(ctx, rolesLimit)
	defer cancel()
	var incomplete error
	err := poll(limited, func() error {
		roles, err := s.clusterRoles(limited)
		if err != nil {
			return err
		}
		incomplete = checkAggregation(roles)
		return incomplete
	})
	if err == nil || ctx.Err() != nil || incomplete == nil {
		return err
	}
	s.notes = append(s.notes, fmt.Sprintf("after %v, %v: check whether a webhook or an admission policy rejects changes of ClusterRoles, "+
		"or the disk is full", rolesLimit, incomplete))
	return nil
}

// clusterRoles returns the roles as the RBAC authorizer sees them, or as stored if there is none.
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

// checkAggregation returns an error if a role lacks a rule of a role that it selects.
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
			for _, part := range roles {
				if selector.Matches(labels.Set(part.Labels)) && !hasRules(role, part.Rules) {
					return fmt.Errorf("the ClusterRole %s lacks the rules of %s", role.Name, part.Name)
				}
			}
		}
	}
	return nil
}

func hasRules(role *rbacv1.ClusterRole, rules []rbacv1.PolicyRule) bool {
	for _, rule := range rules {
		if !slices.ContainsFunc(role.Rules, func(own rbacv1.PolicyRule) bool { return reflect.DeepEqual(own, rule) }) {
			return false
		}
	}
	return true
}
