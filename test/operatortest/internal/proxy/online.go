// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package proxy

import (
	"os"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/net/http/httpproxy"
)

// OnlineVariable names the hosts that make run and a test's own process may reach, separated by
// commas. A true value, such as 1, stands for all hosts.
const OnlineVariable = "WHERRY_ONLINE"

// Online is the user's choice in OnlineVariable.
type Online struct {
	All   bool
	Hosts []string // each also stands for its subdomains

	shellHasProxy bool
}

// ReadOnline parses OnlineVariable.
func ReadOnline() Online {
	value := strings.ToLower(strings.TrimSpace(os.Getenv(OnlineVariable)))
	shell := httpproxy.FromEnvironment()
	online := Online{shellHasProxy: shell.HTTPProxy != "" || shell.HTTPSProxy != ""}

	if all, err := strconv.ParseBool(value); err == nil {
		online.All = all
	} else {
		online.Hosts = strings.FieldsFunc(value, func(r rune) bool { return r == ',' || r == ' ' })
	}
	return online
}

// Settings returns the settings for Start that exempt the hosts.
func (o Online) Settings() (settings []string) {
	for _, host := range o.Hosts {
		settings = append(settings, "NO_PROXY="+host)
	}
	return settings
}

// Assignment returns the words that a user can put before a command to allow host too.
func (o Online) Assignment(host string) string {
	return OnlineVariable + "=" + strings.Join(slices.Concat(o.Hosts, []string{host}), ",")
}

// ProxyHint returns words to follow an Assignment if the shell has a proxy. Named hosts are reached
// directly, which a company's network may not allow.
func (o Online) ProxyHint() string {
	if !o.shellHasProxy {
		return ""
	}
	return " (or with " + OnlineVariable + "=1, if it needs your shell's proxy)"
}
