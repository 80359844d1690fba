// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package testbuild lets package operatortest run an operator whatever flags it has.
//
// Package operatortest builds the operator with [Tag] and passes it [Settings] through the
// environment. In that binary, the settings override the options of the manager and the webhook
// server. In any other binary, [Enabled] is false, so the overriding code is compiled out and the
// environment has no effect.
//
// The alternative would be a build overlay that wraps ctrl.NewManager, but go build -cover cannot
// read overlays, and a wrapper would miss both manager.New and any webhook server that the operator
// starts itself.
package testbuild
