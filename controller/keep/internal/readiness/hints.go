// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package readiness

import (
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/wherry-dev/wherry/internal/shellword"
)

// This file builds the hints that are appended to a message when an object's status does not
// explain why it isn't ready. The message ends up in the owner's status, but because a hint depends
// only on the object's name and spec, it causes no extra status writes.

// toSeeWhy returns a hint to run command.
func toSeeWhy(command string) string { return "; to see why, run: " + command }

// eventsAnd returns a hint to look at the object's events and to run command. It is for workloads
// that report a rejected pod only in an event, and not in their status.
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
	if err != nil { // only a fake client stores an invalid selector
		selector = labels.Everything()
	}
	return p.describeSelected(selector.String())
}

// describeJobPods is like describePods, but for a Job. It selects by the Job's name where it can,
// because the generated selector contains a long UID.
func (p *progress) describeJobPods() string {
	if p.Spec.ManualSelector {
		return p.describePods()
	}
	return p.describeSelected("batch.kubernetes.io/job-name=" + p.Metadata.Name)
}

func (p *progress) describeSelected(selector string) string {
	return "kubectl describe pods" + flag("-n", p.Metadata.Namespace) + flag("-l", selector)
}

// flag formats a command-line flag with a leading space. It returns "" if value is empty.
func flag(name, value string) string {
	if value == "" {
		return ""
	}
	return " " + name + " " + shellWord(value)
}

// shellWord quotes text as one shell argument, unless sh and zsh take it literally anyway.
func shellWord(text string) string {
	const safeChars = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_./,="
	if strings.Trim(text, safeChars) == "" {
		return text
	}
	return shellword.Quote(text)
}
