resources:
- bases/notes.example.org_memos.yaml
