package main

import (
	"log"

	"k8s.io/apimachinery/pkg/runtime"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	ctrl "sigs.k8s.io/controller-runtime"

	notesv1 "example.org/memo/api/v1"
	"example.org/memo/internal/app"
)

var scheme = runtime.NewScheme()

func main() {
	utilruntime.Must(notesv1.AddToScheme(scheme))
	if err := app.Run(ctrl.GetConfigOrDie(), scheme); err != nil {
		log.Fatal(err)
	}
}
