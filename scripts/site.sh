#!/usr/bin/env bash
# Usage: scripts/site.sh
#
# Builds the manual into a website with search, in bin/site. A dead link fails the build. It needs Node.js 26.
#
#   SITE_BASE  the path below which the site is served, such as /otpd/. The default is /
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
root=$PWD
out=$root/bin/site

# What the site has. A link to any other file of the project leads to the repository.
pages=(
	README.md ARCHITECTURE.md CHANGELOG.md CONTRIBUTING.md SECURITY.md
	docs clients/typescript/README.md deploy/README.md
)

if ! command -v npm >/dev/null; then
	echo "site.sh: npm is missing: install Node.js 26" >&2
	exit 1
fi

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cp -r site/{.vitepress,package.json,package-lock.json,tsconfig.json} "$work"
mkdir "$work/pages"
tar -cf - "${pages[@]}" | tar -xf - -C "$work/pages"

cd "$work"
npm ci --silent --no-audit --no-fund
PATH=$work/node_modules/.bin:$PATH
tsc
oxlint --deny-warnings .vitepress/*.ts
OTPD_ROOT=$root vitepress build

# An earlier site is replaced only by a complete one.
rm -rf "$out"
mkdir -p "$root/bin"
mv .vitepress/dist "$out"
echo "the site is in $out. To look at it: python3 -m http.server --bind 127.0.0.1 --directory bin/site"
