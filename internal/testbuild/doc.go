// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package testbuild lets package operatortest run an operator that has no flags for its addresses.
//
// Package operatortest builds such an operator with [Tag], and passes [Settings] in its environment.
// In that binary, the manager and the webhook server replace their own options with the settings.
// In every other binary, [Enabled] is false, so the compiler leaves that code out, and the
// environment has no effect.
//
// A build overlay could wrap ctrl.NewManager instead. But go build -cover cannot read an overlay,
// and a wrapper would miss manager.New and a webhook server that the operator starts itself.
package testbuild
