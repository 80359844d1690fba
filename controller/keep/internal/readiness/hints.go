// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package readiness

import (
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
)

// The hints in this file end a message whose object does not know the cause. They follow from the
// object's name and spec alone, so they cause no further write of the owner's status.

func toSeeWhy(command string) string { return "; to see why, run: " + command }

// eventsAnd is for the kinds whose status does not say that a pod was refused. Their events do.
func eventsAnd(command string) string {
	return "; if that lasts, look at its events, and run: " + command
}

// describePod returns the command that shows the state and the events of a Pod.
func (p *progress) describePod() string {
	return "kubectl describe pod " + shellWord(p.Metadata.Name) + flag("-n", p.Metadata.Namespace)
}

// describePods returns the command that shows the state and the events of a workload's pods.
func (p *progress) describePods() string {
	selector, err := metav1.LabelSelectorAsSelector(p.Spec.Selector)
	if err != nil { // only a fake client stores such a selector
		selector = labels.Everything()
	}
	return p.describeSelected(selector.String())
}

// describeJobPods is describePods for a Job, whose generated selector is a long UID.
func (p *progress) describeJobPods() string {
	if p.Spec.ManualSelector {
		return p.describePods()
	}
	return p.describeSelected("batch.kubernetes.io/job-name=" + p.Metadata.Name)
}

func (p *progress) describeSelected(selector string) string {
	return "kubectl describe pods" + flag("-n", p.Metadata.Namespace) + flag("-l", selector)
}

func flag(name, value string) string {
	if value == "" {
		return ""
	}
	return " " + name + " " + shellWord(value)
}

// shellWord quotes a text unless sh and zsh read it as it is.
func shellWord(text string) string {
	const plain = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_./,="
	if strings.Trim(text, plain) == "" {
		return text
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}
