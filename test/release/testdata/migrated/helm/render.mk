# The output is like that of helm template, in which no object has a namespace.
render:
	@cat config/crd/bases/notes.example.org_memos.yaml && echo --- && cat config/rbac/role.yaml && echo --- && cat chart.yaml
