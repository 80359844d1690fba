#!/bin/sh
# Updates the webhook manifests from the output of controller-gen, without losing edits.
# A generated file ends with a note that has its checksum, which shows whether it was edited since.
set -eu
new=$1  # what controller-gen has just written; missing if there is no webhook marker
file=$2 # the manifests that the project installs
note='# make generate fills this file from the +kubebuilder:webhook markers.'

# Prints the checksum of a file, ignoring the note and the line endings.
checksum() {
	tr -d '\r' <"$1" | grep -vF "$note" | cksum | awk '{ print $1 }'
}

has_webhooks() {
	grep -qs '^[^#]*kind' "$file"
}

is_edited() {
	has_webhooks && ! grep -qF "$note Checksum: $(checksum "$file")." "$file"
}

if [ -f "$new" ]; then
	new_checksum=$(checksum "$new")
	if is_edited && [ "$(checksum "$file")" != "$new_checksum" ]; then
		copy=bin/webhooks-$(checksum "$file").yaml
		cp "$file" "$copy"
		echo "warning: the markers have replaced $file, including any edits that you made. $copy is a copy." >&2
	fi

	mkdir -p "$(dirname "$file")"
	echo "$note Checksum: $new_checksum." >>"$new"
	# Leave an unchanged file alone, because another run of make may be reading it.
	cmp -s "$new" "$file" || cat "$new" >"$file"
elif is_edited; then
	cat >&2 <<END
warning: $file has webhooks without a marker, which are still installed.
  If you have removed their code, they make requests fail. Then run: echo >$file
  If you wrote them by hand, move them into another file, and list that in config/webhook/kustomization.yaml.
END
elif has_webhooks; then
	# The file stays, because its kustomization lists it.
	echo "$note" >"$file"
	echo 'warning: the last webhook marker is gone. make deploy and helm upgrade delete the webhook configurations, but kubectl apply does not.' >&2
fi
