// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package v1 contains the webhooks for docs/webhooks.md and docs/webhooks-other-kinds.md. It is
// named after a project's internal/webhook/v1, so that you can copy the files there unchanged.
//
// The script add_webhook_guide.txt in cmd/wherry/testdata/script tests them in a new project, with
// testdata/guide_test.go.
package v1
