// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package certs

import (
	"bytes"
	"net/http"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/wherry-dev/wherry/client/servertest"
)

func TestWipedCAIsWrittenWithoutTheSecret(t *testing.T) {
	each(t, map[string]func(r *rig){
		"unreadable": func(r *rig) { r.Refuse("secrets", forbidden) },
		"deleted, and cannot be created": func(r *rig) {
			r.refuse(http.MethodPost)
			r.Remove("secrets", "ops", "cert")
		},
		"damaged and read-only": func(r *rig) {
			r.refuse(http.MethodPut)
			r.putSecret(map[string]string{ownedMark: "true"}, map[string][]byte{"tls.crt": {1}})
		},
		"for another host and read-only": func(r *rig) {
			r.refuse(http.MethodPut)
			r.store(r.made("old.ops.svc", -time.Hour, time.Hour), stored{})
		},
		"taken by another issuer": func(r *rig) { r.putSecret(nil, map[string][]byte{"tls.crt": {1}}) },
	}, func(r *rig, spoil func(r *rig)) {
		r.must(r.start(options, options))
		synctest.Wait()
		spoil(r)
		time.Sleep(time.Minute) // virtual time
		r.configure(nil)
		r.callNow()
		r.Forget()
		r.call(time.Minute)
		if patches := r.Count("PATCH"); patches > 0 {
			r.Errorf("%d patches while nothing changed", patches)
		}
	})
}

func TestWipedCAIsWrittenWhileTheSecretHangs(t *testing.T) {
	withRig(t, func(r *rig) {
		r.must(r.start(options))
		r.Intercept(func(req *servertest.Request, serve func() (*http.Response, error)) (*http.Response, error) {
			if req.Resource == "secrets" {
				<-req.HTTP.Context().Done()
			}
			if err := req.HTTP.Context().Err(); err != nil {
				return nil, err
			}
			return serve()
		})
		r.configure(nil)
		time.Sleep(2*syncLimit + options.interval()) // virtual time
		r.callNow()
	})
}

func TestReplicaWithoutTheSecretKeepsOtherCAs(t *testing.T) {
	withRig(t, func(r *rig) {
		r.must(r.start(options))
		r.Refuse("secrets", forbidden)
		synctest.Wait()
		other := r.made(host, -time.Hour, time.Hour).ca
		want := slices.Concat(other, r.published())
		r.configure(other)
		r.callNow()
		if got := r.published(); !bytes.Equal(got, want) {
			r.Errorf("got the CAs\n%s\nwant\n%s", got, want)
		}
	})
}

// Another replica can repair a wiped caBundle first, without the CA of the next certificate.
func TestLeadTimeBeginsAgainAfterAnOutageOfTheSecret(t *testing.T) {
	withRig(t, func(r *rig) {
		current := r.made(host, -time.Hour, time.Hour)
		r.store(current, r.made(host, -time.Hour, 2*time.Hour))
		r.must(r.start(options))
		r.Refuse("secrets", forbidden)
		synctest.Wait()
		r.configure(current.ca)
		time.Sleep(2 * options.leadTime()) // virtual time
		r.Refuse("secrets", nil)
		if seen := r.call(3 * time.Minute); seen != 2 {
			r.Errorf("%d certificates, want 2", seen)
		}
	})
}
