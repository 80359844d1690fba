// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package nodes

import (
	"context"
	"errors"
	"fmt"
	"slices"

	core "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	typed "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/cache"
	"k8s.io/component-helpers/storage/ephemeral"
	podutil "k8s.io/kubernetes/pkg/api/v1/pod"
	"k8s.io/kubernetes/pkg/volume/configmap"
	"k8s.io/kubernetes/pkg/volume/secret"
	volumeutil "k8s.io/kubernetes/pkg/volume/util"
	"k8s.io/utils/ptr"
)

// rootCA is a ConfigMap that each namespace of a real cluster has, and that the volume of a service account's token needs.
const rootCA = "kube-root-ca.crt"

// references checks the Secrets, ConfigMaps and claims that one pod needs to start. It asks the server, because a cache may not
// have an object yet that was created just before the pod.
type references struct {
	ctx    context.Context
	client typed.CoreV1Interface
	pod    *core.Pod
	failed error // of a request; the results of the checks mean nothing then
}

// check gets an object and returns what is wrong with it. The kind is spelled as in the messages of the kubelet.
func check[T any](r *references, kind string, get func(context.Context, string, metav1.GetOptions) (T, error), name string, wrong func(T) error) error {
	if name == "" || len(rest.IsValidPathSegmentName(name)) > 0 {
		return fmt.Errorf("invalid resource name %q", name) // the server does not validate the names in volumes
	}
	o, err := get(r.ctx, name, metav1.GetOptions{})
	if err == nil {
		return wrong(o)
	}
	if apierrors.IsNotFound(err) {
		return fmt.Errorf("%s %q not found", kind, name)
	}
	r.failed = err
	return err
}

// secret checks that a Secret exists, with the key of a variable and the items of a volume, if there are any.
func (r *references) secret(name string, optional *bool, key string, items ...core.KeyToPath) error {
	if ptr.Deref(optional, false) {
		return nil
	}
	return check(r, "secret", r.client.Secrets(r.pod.Namespace).Get, name, func(s *core.Secret) error {
		if _, ok := s.Data[key]; key != "" && !ok {
			return fmt.Errorf("couldn't find key %s in Secret %s/%s", key, s.Namespace, name)
		}
		_, err := secret.MakePayload(items, s, new(int32), nil, false)
		return err
	})
}

// configMap is like secret. Only volumes can use binary data.
func (r *references) configMap(name string, optional *bool, key string, items ...core.KeyToPath) error {
	if ptr.Deref(optional, false) || name == rootCA {
		return nil
	}
	return check(r, "configmap", r.client.ConfigMaps(r.pod.Namespace).Get, name, func(m *core.ConfigMap) error {
		if _, ok := m.Data[key]; key != "" && !ok {
			return fmt.Errorf("couldn't find key %s in ConfigMap %s/%s", key, m.Namespace, name)
		}
		_, err := configmap.MakePayload(items, m, new(int32), nil, false)
		return err
	})
}

// environment returns the first reason why the variables of a container cannot be set.
func (r *references) environment(c *core.Container) (err error) {
	for _, from := range c.EnvFrom {
		switch {
		case err != nil:
		case from.SecretRef != nil:
			err = r.secret(from.SecretRef.Name, from.SecretRef.Optional, "")
		case from.ConfigMapRef != nil:
			err = r.configMap(from.ConfigMapRef.Name, from.ConfigMapRef.Optional, "")
		}
	}
	for _, variable := range c.Env {
		switch from := variable.ValueFrom; {
		case err != nil, from == nil:
		case from.SecretKeyRef != nil:
			err = r.secret(from.SecretKeyRef.Name, from.SecretKeyRef.Optional, from.SecretKeyRef.Key)
		case from.ConfigMapKeyRef != nil:
			err = r.configMap(from.ConfigMapKeyRef.Name, from.ConfigMapKeyRef.Optional, from.ConfigMapKeyRef.Key)
		}
	}
	return err
}

// unmountable returns a message for each volume that a container uses and that cannot be mounted.
func (r *references) unmountable() (messages []string) {
	mounts, devices, _ := volumeutil.GetPodVolumeNames(r.pod, false)
	for _, v := range r.pod.Spec.Volumes {
		if !mounts.Has(v.Name) && !devices.Has(v.Name) {
			continue
		}
		if name := claimName(r.pod, &v); name != "" {
			if err := check(r, "persistentvolumeclaims", r.client.PersistentVolumeClaims(r.pod.Namespace).Get, name, unbound); err != nil {
				messages = append(messages, fmt.Sprintf("Unable to attach or mount volumes: error processing PVC %s/%s: %v", r.pod.Namespace, name, err))
			}
		} else if err := r.files(&v); err != nil {
			messages = append(messages, fmt.Sprintf("MountVolume.SetUp failed for volume %q : %v", v.Name, err))
		}
	}
	return messages
}

// files returns the first reason why a volume cannot be filled.
func (r *references) files(v *core.Volume) (err error) {
	switch {
	case v.Secret != nil:
		return r.secret(v.Secret.SecretName, v.Secret.Optional, "", v.Secret.Items...)
	case v.ConfigMap != nil:
		return r.configMap(v.ConfigMap.Name, v.ConfigMap.Optional, "", v.ConfigMap.Items...)
	case v.Projected == nil:
		return nil
	}
	for _, from := range v.Projected.Sources {
		switch {
		case err != nil:
		case from.Secret != nil:
			err = r.secret(from.Secret.Name, from.Secret.Optional, "", from.Secret.Items...)
		case from.ConfigMap != nil:
			err = r.configMap(from.ConfigMap.Name, from.ConfigMap.Optional, "", from.ConfigMap.Items...)
		}
	}
	return err
}

func unbound(claim *core.PersistentVolumeClaim) error {
	if claim.Status.Phase != core.ClaimBound {
		return errors.New("PVC is not bound")
	}
	return nil
}

// claimName returns "" for a volume without a claim.
func claimName(pod *core.Pod, v *core.Volume) string {
	switch {
	case v.PersistentVolumeClaim != nil:
		return v.PersistentVolumeClaim.ClaimName
	case v.Ephemeral != nil:
		return ephemeral.VolumeClaimName(pod, v)
	}
	return ""
}

// awaited returns the keys of the objects whose change may start a container of the pod.
func awaited(pod *core.Pod) (keys []string) {
	s := &pod.Status
	waits := func(c core.ContainerStatus) bool { return c.State.Waiting != nil }
	if !slices.ContainsFunc(slices.Concat(s.InitContainerStatuses, s.ContainerStatuses, s.EphemeralContainerStatuses), waits) {
		return nil
	}
	add := func(name string) bool {
		keys = append(keys, cache.NewObjectName(pod.Namespace, name).String())
		return true
	}
	podutil.VisitPodSecretNames(pod, add)
	podutil.VisitPodConfigmapNames(pod, add)
	for _, v := range pod.Spec.Volumes {
		if name := claimName(pod, &v); name != "" {
			add(name)
		}
	}
	return keys
}
