// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controllers

import (
	core "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/informers"
	tokens "k8s.io/kubernetes/pkg/controller/serviceaccount"
	"k8s.io/kubernetes/pkg/serviceaccount"
)

// startTokens starts the controller that populates Secrets of type service-account-token, and
// deletes them when their ServiceAccount is deleted.
func startTokens(s *Set) error {
	signer, err := serviceaccount.JWTTokenGenerator(serviceaccount.LegacyIssuer, s.identity.ServiceAccountKey())
	if err != nil {
		return err
	}

	// Watch only token Secrets, because the shared factory would keep every Secret in memory.
	factory := informers.NewSharedInformerFactoryWithOptions(s.client, 0, informers.WithTweakListOptions(func(o *metav1.ListOptions) {
		o.FieldSelector = "type=" + string(core.SecretTypeServiceAccountToken)
	}))
	c, err := tokens.NewTokensController(
		s.ctx,
		s.shared.Core().V1().ServiceAccounts(),
		factory.Core().V1().Secrets(),
		s.client,
		tokens.TokensControllerOptions{TokenGenerator: signer, RootCA: s.identity.CA()})
	if err != nil {
		return err
	}

	s.running.Go(func() {
		defer factory.Shutdown()
		factory.Start(s.ctx.Done())
		c.Run(s.ctx, workers)
	})
	return nil
}
