// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package v1

import (
	"github.com/wherry-dev/wherry/client/conversion"

	"github.com/you/backup/api/v1alpha1"
)

// ConvertTo converts a v1 Backup to v1alpha1, which is the hub.
func (obj *Backup) ConvertTo(hub conversion.Hub) error {
	old := hub.(*v1alpha1.Backup)
	old.ObjectMeta = obj.ObjectMeta
	old.Spec = v1alpha1.BackupSpec{
		HTML:       obj.Spec.HTML,
		Replicas:   obj.Spec.Replicas,
		SecretName: obj.Spec.SecretRef.Name,
	}
	old.Status = v1alpha1.BackupStatus(obj.Status) // compiles only while the fields are the same
	return nil
}

// ConvertFrom converts a v1alpha1 Backup to v1.
func (obj *Backup) ConvertFrom(hub conversion.Hub) error {
	old := hub.(*v1alpha1.Backup)
	obj.ObjectMeta = old.ObjectMeta
	obj.Spec = BackupSpec{
		HTML:      old.Spec.HTML,
		Replicas:  old.Spec.Replicas,
		SecretRef: SecretReference{Name: old.Spec.SecretName},
	}
	obj.Status = BackupStatus(old.Status)
	return nil
}
