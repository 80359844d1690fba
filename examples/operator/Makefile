export IMG ?= controller:latest
CONFIG     ?= config/default
PLATFORMS  ?= linux/amd64,linux/arm64

# Go compiles these tools when they are first used. kubectl has kustomize built in.
CONTROLLER_GEN ?= go run sigs.k8s.io/controller-tools/cmd/controller-gen@v0.23.0
GOLANGCI_LINT  ?= go run github.com/golangci/golangci-lint/v2/cmd/golangci-lint@v2.12.2
RENDER         ?= $(if $(shell command -v kubectl),kubectl kustomize,go run sigs.k8s.io/kustomize/kustomize/v5@v5.8.1 build) $(CONFIG)
APISERVER      := go run github.com/wherry-dev/wherry/test/envtest/build

# A container reaches neither private modules nor those in other folders, so it gets a copy.
WITH_VENDOR := test -d vendor || { trap 'rm -rf vendor' EXIT; trap 'exit 1' INT TERM; go mod vendor; } &&

.DEFAULT_GOAL := help
.PHONY: help generate manifests render test lint run docker-build docker-buildx build-installer chart install deploy undeploy

help: ## List the targets.
	@awk -F':.*## ' '/^[a-z-]+:.*## /{printf "  make %-16s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

generate: ## Write deepcopy functions, CRDs, roles and webhook manifests from the types and +kubebuilder markers.
	$(CONTROLLER_GEN) object:headerFile=hack/boilerplate.go.txt rbac:roleName=manager-role webhook paths=./... \
		crd:generateEmbeddedObjectMeta=true output:crd:artifacts:config=config/crd/bases
manifests: generate # kubebuilder's name for it

render: ## Print the manifests of CONFIG with the image IMG. The tests, make run and the installer all use them.
	@all=$$($(RENDER)) && printf '%s\n' "$$all" | awk '/^[ -]*image: controller:latest$$/ { sub(/controller:latest/, ""); $$0 = $$0 ENVIRON["IMG"] } 1'

test: generate ## Vet and test, on a real API server. It is built first if it is missing, which takes minutes.
	go vet ./...
	@$(APISERVER) >/dev/null
	go test -short -count=1 ./... # without -short, TestFaults tries every fault, which takes a minute or two

lint: ## Run golangci-lint.
	$(GOLANGCI_LINT) run

run: generate ## Run the operator under its role on a small cluster until Ctrl-C, with more flags in ARGS. The data stays in .wherry.
	@go build -o bin/run github.com/wherry-dev/wherry/test/operatortest/run
	@exec bin/run --pprof-bind-address=127.0.0.1:0 $(ARGS)

docker-build: ## Build the image IMG. GOARCH chooses another architecture.
	$(WITH_VENDOR) docker build --platform linux/$$(go env GOARCH) -t "$$IMG" .

docker-buildx: ## Build the image IMG for all PLATFORMS, and push it.
	$(WITH_VENDOR) docker buildx build --platform $(PLATFORMS) --push -t "$$IMG" .

build-installer: generate ## Write dist/install.yaml, for kubectl apply.
	@mkdir -p dist
	@$(MAKE) --no-print-directory render >dist/install.yaml

chart: build-installer ## Replace dist/chart with a Helm chart of the installer, and check it with Helm.
	@go run -mod=readonly github.com/wherry-dev/wherry/test/operatortest/chart

# With a field manager of its own, it leaves the conversion webhooks of deploy in place.
install: generate ## Install the CRDs, without conversion webhooks, into the cluster of your kubeconfig.
	kubectl apply --server-side --force-conflicts --field-manager=make-install -f config/crd/bases

# kubectl goes on after a refused CRD, such as one that lacks a stored version. The dry run keeps the old operator in place then.
deploy: build-installer ## Deploy the image IMG to the cluster of your kubeconfig.
	kubectl apply --server-side --force-conflicts --field-manager=make-install --dry-run=server -f config/crd/bases >/dev/null
	kubectl apply --server-side --force-conflicts -f dist/install.yaml

# The CRDs go first, while the operator can still remove the finalizers of their objects.
undeploy: ## Delete the operator from that cluster, with its CRDs and all their objects.
	@mkdir -p bin && $(RENDER) >bin/undeploy.yaml
	@crds=$$(kubectl get --ignore-not-found -o name -f bin/undeploy.yaml | grep ^customresourcedefinition); \
		test -z "$$crds" || kubectl delete --timeout=5m $$crds
	kubectl delete --ignore-not-found --timeout=5m -f bin/undeploy.yaml
