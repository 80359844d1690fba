#!/bin/sh
# Reads the errors of a failed dry run from the standard input, and fails if make deploy must stop.
set -eu

# A dry run creates no namespace or CRD, so errors about missing ones are expected.
# grep prints all other errors, and succeeds if there are any.
if grep -v -e '^Warning:' -e '(NotFound)' -e 'no matches for kind' -e '^ensure CRDs' >&2; then
	cat >&2 <<END
Nothing was changed. If the error above names
  status.storedVersions: this release no longer has an API version that objects may be stored in.
    First deploy a release that has this version but stores another, and run wherry migrate-storage there.
  webhooks[N].sideEffects: a webhook was renamed or removed, and cert-manager still owns a part of it.
    Restore its name. Or delete that configuration and deploy again; its webhooks are not called in between.
  spec.conversion: run kubectl replace -f config/crd/bases/FILE for that CRD, and deploy again.
  a login: your credential plugin cannot prompt you here, so log in first with any kubectl command, and deploy again.
END
	exit 1
fi
