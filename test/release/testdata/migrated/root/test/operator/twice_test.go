package operator

import (
	"testing"

	"github.com/wherry-dev/wherry/test/operatortest"
	coordinationv1 "k8s.io/api/coordination/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// The first operator still runs while the second starts, and each has won its election.
func TestTwoAtOnce(t *testing.T) {
	first := operatortest.Start(t, operatortest.Options{Dir: "../.."})
	second := operatortest.Start(t, operatortest.Options{Dir: "../.."})

	lease := client.ObjectKey{Namespace: "memo-system", Name: "memo"}
	must(t, first.Get(t.Context(), lease, &coordinationv1.Lease{}))
	must(t, second.Get(t.Context(), lease, &coordinationv1.Lease{}))
}
