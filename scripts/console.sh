#!/usr/bin/env bash
# Usage: scripts/console.sh [--update] [NODE_MODULES]
#
# Checks the console's page with the type checker and the linter, and compares its bundled libraries with their packages.
# --update bundles the libraries again. The tools and libraries are those of clients/typescript/package.json: run npm ci there, or name
# the folder in which they are installed.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
console=$root/internal/admin/console
update=
if [ "${1:-}" = --update ]; then
	update=1
	shift
fi
modules=$(cd "${1:-$root/clients/typescript/node_modules}" && pwd)
PATH=$modules/.bin:$PATH

out=$(mktemp -d)
trap 'rm -rf "$out"' EXIT
cp -r "$console"/{lib,page,tsconfig.json} "$out"
ln -s "$modules" "$out/node_modules"
cd "$out"

esbuild lib/preact.js lib/uplot.js uplot=uplot/dist/uPlot.min.css --bundle --format=esm --target=es2022 --minify --line-limit=160 \
	--legal-comments=none --log-level=warning --outdir=page/lib
for name in preact htm uplot; do
	printf '%s %s\n\n%s\n\n' "$name" "$(node -p "require('./node_modules/$name/package.json').version")" "$(cat "node_modules/$name/LICENSE")"
done >page/lib/LICENSES.txt
if [ -n "$update" ]; then
	cp page/lib/* "$console/page/lib"
elif ! diff -rq page/lib "$console/page/lib"; then
	echo "internal/admin/console/page/lib is not what the packages contain: run scripts/console.sh --update"
	exit 1
fi

tsc
oxlint --deny-warnings --ignore-pattern 'page/lib/*.js' page lib
