// go install refuses a module with replace lines, so this one imports no other module of the repository.
module github.com/wherry-dev/wherry/cmd/wherry

go 1.26.0

require (
	github.com/spf13/cobra v1.10.2
	golang.org/x/mod v0.42.0
)

require (
	github.com/inconshreveable/mousetrap v1.1.0 // indirect
	github.com/spf13/pflag v1.0.10 // indirect
)
