// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"crypto/sha256"
	"fmt"
	"net/http"
	"regexp"
	"strconv"
	"strings"

	gitea "gitea.dev/sdk"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/external"
	"github.com/wherry-dev/wherry/controller/keep"
)

// An account is what the clients of all kinds share.
type account struct{ sdk *gitea.Client }

// logIn gives the session's token and HTTP client to the SDK.
func logIn(session *external.Session) (account, error) {
	token, err := session.Value("token")
	if err != nil {
		return account{}, err
	}
	sdk, err := gitea.NewClient(session.URL,
		gitea.SetHTTPClient(session.HTTP), gitea.SetToken(token), gitea.SetGiteaVersion(""))
	return account{sdk}, err
}

// checkSuspended holds up everything except a deletion.
func checkSuspended(obj client.Object, suspend bool) error {
	if suspend && obj.GetDeletionTimestamp() == nil {
		return keep.Waiting("Suspended", "the spec asks for a pause")
	}
	return nil
}

// Account returns the ID of the token's user.
func (a account) Account(ctx context.Context) (string, error) {
	user, res, err := a.sdk.Users.GetMyUserInfo(ctx)
	if err != nil {
		return "", convert(res, err)
	}
	return fmt.Sprint(user.ID), nil
}

// convert adds the response's status to an error of the SDK.
func convert(res *gitea.Response, err error) error {
	if err != nil && res != nil && res.StatusCode >= http.StatusMultipleChoices {
		return &external.StatusError{Code: res.StatusCode, Body: err.Error()}
	}
	return err
}

func ignoreNotFound(err error) error {
	if external.HasStatus(err, http.StatusNotFound) {
		return nil
	}
	return err
}

// allPages returns the converted items of all pages. Only an empty page shows the end, because Gitea
// may shorten a page, and some of its lists don't link to the next one.
func allPages[T, R any](list func(gitea.ListOptions) ([]T, *gitea.Response, error), toResource func(T) R) (all []R, _ error) {
	for page := 1; ; page++ {
		items, res, err := list(gitea.ListOptions{Page: page, PageSize: 50})
		if err != nil || len(items) == 0 {
			return all, convert(res, err)
		}
		for _, item := range items {
			all = append(all, toResource(item))
		}
	}
}

// number returns an ID as the SDK takes it. Any other text becomes a number that no resource has.
func number(id string) int64 {
	n, _ := strconv.ParseInt(id, 10, 64)
	return n
}

// hashedKey returns a key that fits into a description, which Gitea limits to 255 characters. The
// kinds can share it, because each searches its own list, which its Collection names.
func hashedKey[O client.Object](prefix string, obj O) string {
	return fmt.Sprintf("%.16x", sha256.Sum256([]byte(prefix+"/"+obj.GetNamespace()+"/"+obj.GetName())))
}

// Gitea has no tags, so the key and the cluster follow the text that people have written.
var marker = regexp.MustCompile(` ?\[wherry (\w+) ([^\]]*)\]`)

func withMarker(text string, id external.Identity) string {
	return strings.TrimPrefix(fmt.Sprintf("%s [wherry %s %s]", text, id.Key, id.Cluster), " ")
}

// cutMarker is the reverse of withMarker. Without a marker, the identity has only the ID.
func cutMarker(id int64, text string) (external.Identity, string) {
	identity := external.Identity{ID: fmt.Sprint(id)}
	if match := marker.FindStringSubmatch(text); match != nil {
		identity.Key, identity.Cluster = match[1], match[2]
	}
	return identity, marker.ReplaceAllString(text, "")
}
