#!/usr/bin/env bash
# Usage: scripts/licenses.sh PROGRAM...
#
# Prints the licenses and notices of what some builds of otpd contain: Go, its modules, and the console's libraries.
# It fails if one of them has no such file.
set -euo pipefail
modules=$(go version -m "$@" | awk '$1 == "dep" { print $2 }' | sort -u)
cd "$(dirname "${BASH_SOURCE[0]}")/.."

# show NAME FOLDER prints the licenses and notices in a folder.
show() {
	local files file
	files=$(find "$2/" -maxdepth 1 -type f | grep -iE '/[^/]*(licen[sc]e|copying|notice)[^/]*$' | sort) || {
		echo "licenses.sh: $1 has no license in $2" >&2
		return 1
	}

	while read -r file; do
		printf '==> %s: %s\n\n' "$1" "${file##*/}"
		cat "$file"
		echo
	done <<<"$files"
}

# Not every installation of Go has its license. That of golang.org/x is the same.
show "Go" "$(go list -m -f '{{.Dir}}' golang.org/x/sys)"
if [[ ${1##*/} != libotpd.* ]]; then
	show "the console's libraries" internal/admin/console/page/lib
fi

xargs go list -m -f '{{.Path}}@{{.Version}} {{.Dir}}' <<<"$modules" | while read -r module folder; do
	show "$module" "$folder"
done
