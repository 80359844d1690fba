package main

import (
	"log"
	"os"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	ctrl "sigs.k8s.io/controller-runtime"

	notesv1 "example.org/memo/api/v1"
	"example.org/memo/internal/app"
)

var scheme = runtime.NewScheme()

func main() {
	if len(os.Args) != 3 || os.Args[1] != "serve" {
		log.Fatalf("got the arguments %q, want serve and a certificate", os.Args[1:])
	}
	if _, err := os.Stat(os.Args[2]); err != nil {
		log.Fatal(err)
	}

	utilruntime.Must(corev1.AddToScheme(scheme))
	utilruntime.Must(notesv1.AddToScheme(scheme))
	if err := app.Run(ctrl.GetConfigOrDie(), scheme); err != nil {
		log.Fatal(err)
	}
}
