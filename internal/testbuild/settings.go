// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package testbuild

import (
	"encoding/json"
	"fmt"
	"os"
)

// Tag is the build tag that sets [Enabled].
const Tag = "wherry_operatortest"

// Host is the only address on which the operator's servers listen.
const Host = "127.0.0.1"

const (
	settingsVariable   = "WHERRY_OPERATORTEST"
	portsTakenVariable = "WHERRY_OPERATORTEST_PORTS_TAKEN"
)

// Settings stand in for what an operator gets from its pod.
type Settings struct {
	Server    string // the URL of the test's API server
	Namespace string // the namespace of the operator's pod
	CertDir   string // the directory with tls.crt and tls.key for the webhooks

	ProbePort, MetricsPort string
	WebhookPort            int
}

// Environment returns the variables, as NAME=value, with which [Read] returns s in a new process.
func (s Settings) Environment() []string {
	text, _ := json.Marshal(s) // strings and numbers can always be encoded
	return []string{settingsVariable + "=" + string(text), portsTakenVariable + "="}
}

// Read returns the settings of this process. It panics if there are none, because the operator must
// not go on with a mix of real and replaced options.
func Read() Settings {
	var s Settings
	if err := json.Unmarshal([]byte(os.Getenv(settingsVariable)), &s); err != nil {
		panic(fmt.Sprintf("only package operatortest can run a binary with the build tag %s: read %s: %v",
			Tag, settingsVariable, err))
	}
	return s
}

// TakePorts reports whether the caller may listen on the ports for probes and metrics. That is
// true for the first call in a process. The mark is kept in the environment, so that it also holds
// for a child process.
func TakePorts() bool {
	if os.Getenv(portsTakenVariable) != "" {
		return false
	}
	return os.Setenv(portsTakenVariable, "true") == nil
}

// ReleasePorts lets the next call of [TakePorts] succeed. Some operators run a manager that only
// makes a certificate, and create the real one after it has stopped.
func ReleasePorts() { _ = os.Unsetenv(portsTakenVariable) }
