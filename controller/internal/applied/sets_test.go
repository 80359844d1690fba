// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package applied

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
)

var team = Want{
	Child: wantOf(namespace, "", "team").Child, Content: Content{Namespace: "team"},
	RetainIfHolding: func(context.Context) error { return nil },
}

func TestConflictsBetweenSets(t *testing.T) {
	with := func(manifest string) Want {
		w := retained(a)
		err := json.Unmarshal([]byte(manifest), &w.Fields)
		if err != nil {
			t.Fatal(err)
		}
		return w
	}
	one, once := with(`{"spec":{"x":1,"list":[1]}}`), with(`{"spec":{"x":2}}`)
	once.IsUnique = true
	pvc := wantOf(schema.GroupKind{Kind: "PVC"}, "team", "data")
	crd := Want{Child: wantOf(schema.GroupKind{Kind: "CRD"}, "", "pvcs").Child, Content: Content{Kind: pvc.Kind}}
	const shared, none = `also in the set "first"`, "<nil>"
	for name, test := range map[string]struct {
		x, y           Want
		want, reversed string
	}{
		"two children":           {a, b, none, none},
		"one child":              {a, a, shared, shared},
		"retained by one":        {a, retained(a), shared, shared},
		"another value":          {one, with(`{"spec":{"x":2}}`), shared, shared},
		"other fields and items": {one, with(`{"spec":{"y":2,"list":[2]}}`), none, none},
		"written once":           {one, once, none, none},
		"nothing retained":       {team, pvc, none, none},
		"a retained holder":      {retained(team), retained(pvc), none, none},
		"a known kind":           {team, retained(a), none, none},
		"outside the holder":     {crd, retained(team), none, none},
		"in a CRD":               {crd, retained(pvc), "give that CRD the rule", "give that CRD the rule"},
		"in a Namespace": {
			team, retained(pvc), `with Namespace team: add PVC to the Kinds of the set "first"`,
			`PVC team/data would be deleted with this child: add PVC to the Kinds of the set "second"`,
		},
	} {
		for _, want := range []string{test.want, test.reversed} {
			ofAnotherOwner := callOf("foreign", test.y)
			ofAnotherOwner.Owner.UID = "other"
			calls := after(t, ofAnotherOwner, callOf("second", test.y), callOf("empty"), callOf("first", other, test.x))
			err := calls.Conflict(t.Context(), callOf("second", test.y), test.y)
			if !strings.Contains(fmt.Sprint(err), want) || errors.Is(err, ErrShared) != (want == shared) {
				t.Errorf("%s: got %v, want %s", name, err, want)
			}
			test.x, test.y = test.y, test.x
		}
	}
}

func TestServersTellWhetherTwoClientsShareACluster(t *testing.T) {
	failures := map[types.UID]error{"missing": apierrors.NewNotFound(schema.GroupResource{}, ""), "failed": errors.New("timeout")}
	for _, test := range []struct {
		ours, theirs  types.UID
		child, holder bool // whether there is a conflict about a child that one call retains, and about its holder
	}{
		{"1", "1", true, true}, {"1", "2", false, false}, {"", "", false, true},
		{"", "missing", false, false}, {"missing", "", false, false}, {"missing", "missing", false, true},
		{"1", "failed", false, true}, {"failed", "1", false, true},
	} {
		conflicts := func(our, their Want) bool {
			first, second := callOf("first", our), callOf("second", their)
			first.Kinds, second.Cluster = nil, remote
			for call, uid := range map[*Call]types.UID{first: test.ours, second: test.theirs} {
				call.ReadUID = func(_ context.Context, asked Want) (types.UID, error) {
					if failures[uid] != nil || asked.Child != our.Child {
						return "", failures[uid]
					}
					return uid, nil
				}
			}
			return after(t, first).Conflict(t.Context(), second, their) != nil
		}
		got := [3]bool{conflicts(a, a), conflicts(a, retained(a)), conflicts(team, retained(a))}
		if got != [3]bool{false, test.child, test.holder} {
			t.Errorf("%+v: got %v", test, got)
		}
	}
}

func TestMapperThatCannotBeComparedIsOneCluster(t *testing.T) {
	first, second := callOf("first", a), callOf("second", a)
	first.Cluster, second.Cluster = meta.MultiRESTMapper{}, meta.MultiRESTMapper{}
	err := after(t, first).Conflict(t.Context(), second, a)
	if !errors.Is(err, ErrShared) {
		t.Errorf("got %v", err)
	}
}

func TestEndReturnsTheHoldersOfRetainedChildren(t *testing.T) {
	empty, unowned := team, team
	empty.Key.Name, empty.Content.Namespace = "other", "other"
	unowned.RetainIfHolding = nil
	outer, inner, foreign := callOf("outer", empty, unowned, team), callOf("inner", other, retained(a)), callOf("foreign", retained(other))
	foreign.Owner.UID = "other"
	for _, call := range []*Call{outer, inner} {
		got := fmt.Sprint(after(t, foreign, outer, inner).End(call, Effects{}))
		if got != "[Namespace team]" {
			t.Errorf("%s: got %s", call.FieldOwner, got)
		}
	}
}
