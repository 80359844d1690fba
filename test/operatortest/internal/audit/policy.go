// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"fmt"
	"os"
)

// Marker is the name of a Namespace that does not exist. To flush the audit log, get that Namespace
// and wait for the request's event, which arrives after all earlier ones.
const Marker = "wherry-end-of-audit-log"

// policy is a format string for the API server's audit policy. Its argument is the operator's
// user name. The audit log shows two things that the authorizer cannot see: the objects that the
// operator writes, which are needed for their owner references, and the roles and bindings that the
// server rejects. The last rule is for Marker.
const policy = `apiVersion: audit.k8s.io/v1
kind: Policy
omitStages: [RequestReceived]
rules:
- {level: RequestResponse, users: [%[1]q], verbs: [create, update, patch]}
- {level: Metadata, users: [%[1]q], resources: [{group: rbac.authorization.k8s.io}]}
- {level: Metadata, verbs: [get], resources: [{group: "", resources: [namespaces], resourceNames: [` + Marker + `]}]}
`

// WritePolicy writes an audit policy for the operator's user name to file. It returns the flags that
// make the API server print each [Event] as a line of its standard output.
func WritePolicy(file, user string) ([]string, error) {
	flags := []string{
		"--apiserver-flag=audit-policy-file=" + file,
		"--apiserver-flag=audit-log-path=-",

		// Buffer the events, because nobody reads them while a debugger pauses the test. Otherwise the
		// operator's writes would block and it would lose its lease. The buffer holds an hour's worth at
		// 25 writes a second.
		"--apiserver-flag=audit-log-mode=batch",
		"--apiserver-flag=audit-log-batch-buffer-size=100000",
	}
	return flags, os.WriteFile(file, fmt.Appendf(nil, policy, user), 0o600)
}
