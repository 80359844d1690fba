// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"crypto/rand"
	"fmt"
	"regexp"

	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
)

const (
	dataAnnotation   = "wherry.dev/data"
	giveUpAnnotation = "wherry.dev/give-up"
)

var dataSet = childSet(&corev1.SecretList{}, &corev1.PersistentVolumeClaimList{}, &corev1.ConfigMapList{})

// password builds a Secret with a new password.
func (f *fixture) password(name string) *corev1.Secret {
	return &corev1.Secret{ObjectMeta: f.named(name), Data: map[string][]byte{"password": []byte(rand.Text())}}
}

// volume builds a PVC that is never bound, so that only the test writes to it.
func (f *fixture) volume(name string) *corev1.PersistentVolumeClaim {
	return &corev1.PersistentVolumeClaim{ObjectMeta: f.named(name), Spec: corev1.PersistentVolumeClaimSpec{
		AccessModes: []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce},
		Resources:   corev1.VolumeResourceRequirements{Requests: corev1.ResourceList{"storage": resource.MustParse("1Gi")}},
	}}
}

func retained(child client.Object, rules ...keep.Rule) client.Object {
	return keep.With(keep.With(child, keep.Retain, keep.Once), rules...)
}

// database builds the children of an ordinary program with data. Its first child stands for the
// pods, and shows the given version.
func (f *fixture) database(version string, rules ...keep.Rule) []client.Object {
	return []client.Object{f.configMap("pods", version), retained(f.password("login"), rules...), retained(f.volume("data"), rules...)}
}

// reconcileData reads the Site, applies children inside keep.Status, and returns Apply's error.
func (f *fixture) reconcileData(children ...client.Object) error {
	f.Helper()
	return f.reconcileSet(liveClient, dataSet, children...)
}

func (f *fixture) reconcileSet(c client.Client, set keep.Children, children ...client.Object) (applyErr error) {
	f.Helper()
	f.reload(f.site)
	statusErr := f.runStatusWith(c, func(ctx context.Context, site *Site) error {
		applyErr = set.Apply(ctx, c, site, children...)
		return applyErr
	})
	if applyErr == nil {
		return statusErr
	}
	return applyErr
}

// lose deletes objects at once, whatever their finalizers.
func (f *fixture) lose(objects ...client.Object) {
	f.Helper()
	for _, obj := range objects {
		f.removeFinalizers(obj)
		f.delete(obj)
		f.waitUntilTrue(obj.GetName()+" is gone", func() bool { return !f.exists(obj) })
	}
}

// startDeleting makes obj terminating, as a PVC is while a pod uses it.
func (f *fixture) startDeleting(obj client.Object) {
	f.Helper()
	f.addFinalizer(obj, "example.com/in-use")
	f.delete(obj)
}

func (f *fixture) wantLost(err error, text string) {
	f.Helper()
	f.wantStalled(err, "DataMissing", text)
}

// giveUp does what the command at the end of err's message does.
func (f *fixture) giveUp(err error) {
	f.Helper()
	command := "kubectl annotate --overwrite -n " + f.ns + " site.example.com " + f.site.Name + " " + giveUpAnnotation + `=(\S+)$`
	match := regexp.MustCompile(command).FindStringSubmatch(fmt.Sprint(err))
	if match == nil {
		f.Fatalf("got the error %q, want one that ends with %q", err, command)
	}
	f.patch(f.site, fmt.Sprintf(`{"metadata":{"annotations":{%q:%q}}}`, giveUpAnnotation, match[1]))
}

// replaceSite removes the Site's annotations and keeps its status, as kubectl replace does.
func (f *fixture) replaceSite() { f.patch(f.site, `{"metadata":{"annotations":null}}`) }

// copySite makes a copy of site the fixture's Site. It has the annotations, but no status.
func (f *fixture) copySite(site *Site, name string) {
	f.Helper()
	f.reload(site)
	annotations := site.Annotations
	if site.Namespace == f.ns && site.Name == name {
		f.delete(site)
	} else if name == f.site.Name {
		f.delete(f.site)
	}
	f.site = &Site{ObjectMeta: metav1.ObjectMeta{Namespace: f.ns, Name: name, Annotations: annotations}}
	f.create(f.site)
}

func (f *fixture) hasDataCondition() bool {
	f.reload(f.site)
	return meta.IsStatusConditionTrue(f.site.Status.Conditions, "HasData")
}

// clientWithoutPatch returns the client of an operator that may not patch its owner.
func (f *fixture) clientWithoutPatch() client.Client {
	f.Helper()
	c := f.newClient(f.configWithRole(
		rbacv1.PolicyRule{APIGroups: []string{""}, Resources: []string{"*"}, Verbs: []string{"*"}},
		rbacv1.PolicyRule{APIGroups: []string{"example.com"}, Resources: []string{"sites"}, Verbs: []string{"get", "list", "watch"}},
		rbacv1.PolicyRule{APIGroups: []string{"example.com"}, Resources: []string{"sites/status"}, Verbs: []string{"patch"}},
	))
	f.waitUntil("the role is in effect", func() error { return c.Get(f.Context(), client.ObjectKeyFromObject(f.site), &Site{}) })
	return c
}

// countingClient returns a client that counts its patches.
func (f *fixture) countingClient(patches *int) client.Client {
	return f.clientWithHook(func(verb string, _ client.Object) error {
		if verb == "patch" {
			*patches++
		}
		return nil
	})
}
