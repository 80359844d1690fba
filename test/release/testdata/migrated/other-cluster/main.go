package main

import (
	"log"
	"os"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/client-go/rest"

	notesv1 "example.org/memo/api/v1"
	"example.org/memo/internal/app"
)

var scheme = runtime.NewScheme()

func main() {
	utilruntime.Must(corev1.AddToScheme(scheme))
	utilruntime.Must(notesv1.AddToScheme(scheme))
	if err := app.Run(&rest.Config{Host: os.Getenv("OTHER_CLUSTER")}, scheme); err != nil {
		log.Fatal(err)
	}
}
