// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package provider

import (
	"fmt"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep/internal/names"
)

// If an object stalls because its resource cannot be found or deleted, a person can give the resource
// up. The status message ends with a command that sets names.ForgetAnnotation to a token.

// forgetToken returns the value with which a person gives up the resource. It fits only this object,
// and only until the condition gets a new time, which happens when a resource is created or found.
func (r resourceRecord) forgetToken() string {
	var since int64
	if condition := r.condition(); condition != nil {
		since = condition.LastTransitionTime.Unix()
	}
	return names.ShortHash(fmt.Sprint(r.obj.GetUID(), " ", r.name, " ", since))
}

// hasForgetToken reports whether a person has given up the current resource.
func (r resourceRecord) hasForgetToken() bool {
	token := r.obj.GetAnnotations()[names.ForgetAnnotation(r.name)]
	return token != "" && token == r.forgetToken()
}

func (r resourceRecord) forgetCommand() string {
	return r.command(names.ForgetAnnotation(r.name), r.forgetToken())
}

// howToGiveUp returns the end of a status message, which tells a person how to give up the resource.
func (r resourceRecord) howToGiveUp() string {
	return "give the resource up with: " + r.forgetCommand()
}

func (r resourceRecord) command(key, value string) string {
	return names.Target{Kind: r.kind, Key: client.ObjectKeyFromObject(r.obj)}.Annotate(key, value)
}
