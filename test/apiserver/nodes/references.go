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

// rootCA is the name of a ConfigMap that every namespace of a real cluster has. The volume for a
// service account token refers to it, so the checks below assume that it exists.
const rootCA = "kube-root-ca.crt"

// references checks the Secrets, ConfigMaps and PVCs that one pod needs in order to start. It reads
// them from the server, because a cache may still lack an object that was created just before the
// pod.
type references struct {
	ctx    context.Context
	client typed.CoreV1Interface
	pod    *core.Pod

	// failed holds the last request error other than NotFound. If it is set, the caller must
	// discard the results of the checks.
	failed error
}

// check fetches the named object with get, and returns an error if it is missing or fails validate.
// kind must be spelled as in the kubelet's messages.
func check[T any](
	r *references, kind string, get func(context.Context, string, metav1.GetOptions) (T, error), name string, validate func(T) error,
) error {
	// The API server does not validate the names that volumes refer to.
	if name == "" || len(rest.IsValidPathSegmentName(name)) > 0 {
		return fmt.Errorf("invalid resource name %q", name)
	}

	obj, err := get(r.ctx, name, metav1.GetOptions{})
	if err == nil {
		return validate(obj)
	}
	if apierrors.IsNotFound(err) {
		return fmt.Errorf("%s %q not found", kind, name)
	}
	r.failed = err
	return err
}

// secret checks that the named Secret exists, unless it is optional. The Secret must also contain
// key, which an environment variable refers to, and items, which a volume refers to. Both may be
// empty.
func (r *references) secret(name string, optional *bool, key string, items ...core.KeyToPath) error {
	if ptr.Deref(optional, false) {
		return nil
	}

	return check(r, "secret", r.client.Secrets(r.pod.Namespace).Get, name, func(s *core.Secret) error {
		if _, ok := s.Data[key]; key != "" && !ok {
			return fmt.Errorf("couldn't find key %s in Secret %s/%s", key, s.Namespace, name)
		}
		// Build the volume's content only to get the kubelet's error for a missing item.
		_, err := secret.MakePayload(items, s, new(int32), nil, false)
		return err
	})
}

// configMap is like secret, but for a ConfigMap. Only items may refer to binaryData; key must be in
// data.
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

// environment returns the first error that keeps the environment variables of c from being set.
func (r *references) environment(c *core.Container) (err error) {
	for _, source := range c.EnvFrom {
		switch {
		case err != nil: // keep the first error
		case source.SecretRef != nil:
			err = r.secret(source.SecretRef.Name, source.SecretRef.Optional, "")
		case source.ConfigMapRef != nil:
			err = r.configMap(source.ConfigMapRef.Name, source.ConfigMapRef.Optional, "")
		}
	}

	for _, variable := range c.Env {
		switch source := variable.ValueFrom; {
		case err != nil, source == nil:
		case source.SecretKeyRef != nil:
			err = r.secret(source.SecretKeyRef.Name, source.SecretKeyRef.Optional, source.SecretKeyRef.Key)
		case source.ConfigMapKeyRef != nil:
			err = r.configMap(source.ConfigMapKeyRef.Name, source.ConfigMapKeyRef.Optional, source.ConfigMapKeyRef.Key)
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
			if err := check(r, "persistentvolumeclaims",
				r.client.PersistentVolumeClaims(r.pod.Namespace).Get, name, checkBound); err != nil {
				messages = append(messages,
					fmt.Sprintf("Unable to attach or mount volumes: error processing PVC %s/%s: %v", r.pod.Namespace, name, err))
			}
		} else if err := r.files(&v); err != nil {
			messages = append(messages, fmt.Sprintf("MountVolume.SetUp failed for volume %q : %v", v.Name, err))
		}
	}
	return messages
}

// files checks the Secrets and ConfigMaps that provide the files of v, and returns the first error.
func (r *references) files(v *core.Volume) (err error) {
	switch {
	case v.Secret != nil:
		return r.secret(v.Secret.SecretName, v.Secret.Optional, "", v.Secret.Items...)
	case v.ConfigMap != nil:
		return r.configMap(v.ConfigMap.Name, v.ConfigMap.Optional, "", v.ConfigMap.Items...)
	case v.Projected == nil:
		return nil
	}

	for _, source := range v.Projected.Sources {
		switch {
		case err != nil: // keep the first error
		case source.Secret != nil:
			err = r.secret(source.Secret.Name, source.Secret.Optional, "", source.Secret.Items...)
		case source.ConfigMap != nil:
			err = r.configMap(source.ConfigMap.Name, source.ConfigMap.Optional, "", source.ConfigMap.Items...)
		}
	}
	return err
}

func checkBound(claim *core.PersistentVolumeClaim) error {
	if claim.Status.Phase != core.ClaimBound {
		return errors.New("PVC is not bound")
	}
	return nil
}

// claimName returns the name of the PVC behind v, or "" if v does not use one.
func claimName(pod *core.Pod, v *core.Volume) string {
	switch {
	case v.PersistentVolumeClaim != nil:
		return v.PersistentVolumeClaim.ClaimName
	case v.Ephemeral != nil:
		return ephemeral.VolumeClaimName(pod, v)
	}
	return ""
}

// awaited returns the namespace/name keys of the Secrets, ConfigMaps and PVCs that pod refers to,
// if any of its containers is waiting. A change to one of them may let that container start.
func awaited(pod *core.Pod) (keys []string) {
	s := &pod.Status
	isWaiting := func(c core.ContainerStatus) bool { return c.State.Waiting != nil }
	if !slices.ContainsFunc(slices.Concat(s.InitContainerStatuses, s.ContainerStatuses, s.EphemeralContainerStatuses), isWaiting) {
		return nil
	}

	add := func(name string) bool {
		keys = append(keys, cache.NewObjectName(pod.Namespace, name).String())
		return true // continue visiting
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
