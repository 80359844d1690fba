// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fakeserver

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/examples/patterns"
)

// annotationPrefix is followed by an account's name in an annotation of the PVC.
const annotationPrefix = "accounts.example.com/"

var errWrongPassword = keep.Stalled("Refused", "wrong password")

// Server implements patterns.Server. Like a real server, it answers only while the Instance's pod
// is ready, and accepts only the Instance's password. It keeps the accounts in annotations of the
// PVC, so that they are retained, restored and deleted with it.
type Server struct {
	// Cluster must have no cache, which would keep a deleted pod answering.
	Cluster client.Client
}

// Stored returns an account on a PVC, or nil. Its Password is a hash. It works without a pod.
func Stored(pvc *corev1.PersistentVolumeClaim, name string) (*patterns.ServerAccount, error) {
	text, exists := pvc.Annotations[annotationPrefix+name]
	if !exists {
		return nil, nil
	}

	var account patterns.ServerAccount
	if err := json.Unmarshal([]byte(text), &account); err != nil {
		return nil, err
	}
	return &account, nil
}

// Store writes an account onto a PVC, as an administrator would without the operator.
func (s Server) Store(
	ctx context.Context, pvc *corev1.PersistentVolumeClaim, account patterns.ServerAccount,
) error {
	account.Password = hashOf(account.Password)
	text, err := json.Marshal(account)
	if err != nil {
		return err
	}

	patch := client.MergeFrom(pvc.DeepCopy())
	metav1.SetMetaDataAnnotation(&pvc.ObjectMeta, annotationPrefix+account.Name, string(text))
	return s.Cluster.Patch(ctx, pvc, patch)
}

// Find returns an account, or nil if it does not exist.
func (s Server) Find(
	ctx context.Context, login patterns.Login, name string,
) (*patterns.ServerAccount, error) {
	pvc, err := s.connect(ctx, login)
	if err != nil {
		return nil, err
	}

	account, err := Stored(pvc, name)
	if account != nil {
		account.Password = ""
	}
	return account, err
}

// Accepts reports whether an account exists and has the login's password.
func (s Server) Accepts(ctx context.Context, login patterns.Login) (bool, error) {
	pvc, err := s.volume(ctx, login.Host)
	if err != nil {
		return false, err
	}
	account, err := Stored(pvc, login.User)
	return account != nil && account.Password == hashOf(login.Password), err
}

// Create adds an account, unless its name is taken.
func (s Server) Create(
	ctx context.Context, login patterns.Login, account patterns.ServerAccount,
) error {
	pvc, err := s.connect(ctx, login)
	if err != nil {
		return err
	}
	if metav1.HasAnnotation(pvc.ObjectMeta, annotationPrefix+account.Name) {
		return fmt.Errorf("the account %s already exists", account.Name)
	}
	return s.Store(ctx, pvc, account)
}

// Update changes an existing account.
func (s Server) Update(
	ctx context.Context, login patterns.Login, account patterns.ServerAccount,
) error {
	pvc, err := s.connect(ctx, login)
	if err != nil {
		return err
	}
	if !metav1.HasAnnotation(pvc.ObjectMeta, annotationPrefix+account.Name) {
		return fmt.Errorf("the account %s does not exist", account.Name)
	}
	return s.Store(ctx, pvc, account)
}

// Drop removes an account if it exists.
func (s Server) Drop(ctx context.Context, login patterns.Login, name string) error {
	pvc, err := s.connect(ctx, login)
	if err != nil {
		return err
	}

	patch := client.MergeFrom(pvc.DeepCopy())
	delete(pvc.Annotations, annotationPrefix+name)
	return s.Cluster.Patch(ctx, pvc, patch)
}

// connect is like volume, but also requires the administrator's password.
func (s Server) connect(
	ctx context.Context, login patterns.Login,
) (*corev1.PersistentVolumeClaim, error) {
	pvc, err := s.volume(ctx, login.Host)
	if err != nil {
		return nil, err
	}

	var secret corev1.Secret
	err = s.Cluster.Get(ctx, childOf(login.Host, "-password"), &secret)
	if err != nil || login.Password != string(secret.Data["password"]) {
		return nil, errWrongPassword
	}
	return pvc, nil
}

// volume returns the PVC of the Instance with this host name, if its server would answer.
func (s Server) volume(ctx context.Context, host string) (*corev1.PersistentVolumeClaim, error) {
	var pod corev1.Pod
	if s.Cluster.Get(ctx, childOf(host, "-0"), &pod) != nil || keep.Ready(&pod) != nil {
		return nil, errors.New("connection refused")
	}

	var pvc corev1.PersistentVolumeClaim
	return &pvc, s.Cluster.Get(ctx, childOf(host, "-data"), &pvc)
}

// childOf returns the key of a child of the Instance with a host name such as db.shop.svc.
func childOf(host, suffix string) client.ObjectKey {
	name, namespace, _ := strings.Cut(strings.TrimSuffix(host, ".svc"), ".")
	return client.ObjectKey{Namespace: namespace, Name: name + suffix}
}

func hashOf(password string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(password))) }
