package operator

import (
	"testing"

	"github.com/wherry-dev/wherry/test/operatortest"
	"k8s.io/apimachinery/pkg/runtime"

	api "example.org/memo/api/v1"
)

// These two tests must fail.

func TestWebhookWithKlog(t *testing.T) { checkSpecs(t, "--panic-in=webhook") }

func TestReconcilerWithoutLogger(t *testing.T) {
	checkSpecs(t, "--panic-in=reconciler", "--klog=false")
}

func checkSpecs(t *testing.T, args ...string) {
	scheme := runtime.NewScheme()
	must(t, api.AddToScheme(scheme))
	operator := operatortest.Start(t, operatortest.Options{Dir: "../..", Scheme: scheme, Args: args})

	memo := &api.Memo{Spec: api.MemoSpec{Text: "milk"}}
	memo.SetNamespace("default")
	memo.SetName("shopping")
	must(t, operator.Create(t.Context(), memo))
	operator.WaitForCondition(t, memo, "Ready")

	operator.CheckSpecs(t, memo)
}
