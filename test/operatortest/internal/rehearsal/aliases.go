// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rehearsal

import (
	"github.com/wherry-dev/wherry/test/operatortest/internal/metrics"
	"github.com/wherry-dev/wherry/test/operatortest/internal/operatorlog"
)

// Package checks uses these names.
type (
	Activity = metrics.Activity
	Failures = operatorlog.Failures
	Panic    = operatorlog.Panic
)
