// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

//go:build slim

package main

import (
	"context"
	"errors"

	"github.com/wherry-dev/wherry/test/bench/internal/workload"
)

// apply always fails, because this build, like a project from wherry new, omits the apply
// configurations.
func (*reconciler) apply(context.Context, *workload.App, map[string]string) error {
	return errors.New("the style Apply needs a build without the tag slim")
}
