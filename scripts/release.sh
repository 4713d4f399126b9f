#!/usr/bin/env bash
# Usage: scripts/release.sh [FOLDER]
#
# Builds what a release consists of, into FOLDER (by default bin/release): a static program for each system, the npm package,
# the native library for this machine and for Windows, the licenses, and SHA256SUMS. For the C compilers, run
# scripts/need.sh --release.
# VERSION names the files; by default it is what git describe says. TARGETS picks systems, such as "linux/amd64".
set -euo pipefail
out=${1:-$(dirname "${BASH_SOURCE[0]}")/../bin/release}
if [ -n "$(ls -A "$out" 2>/dev/null)" ]; then
	echo "release.sh: $out is not empty: remove it, or name another folder" >&2
	exit 1
fi
mkdir -p "$out"
out=$(cd "$out" && pwd)
cd "$(dirname "${BASH_SOURCE[0]}")/.."

: "${VERSION:=$(git describe --tags --always --dirty)}"
: "${TARGETS:=linux/amd64 linux/arm64 darwin/amd64 darwin/arm64 windows/amd64}"

for target in $TARGETS; do
	name=otpd-$VERSION-${target/\//-}
	[ "${target%/*}" = windows ] && name+=.exe
	echo "$name"
	CGO_ENABLED=0 GOOS=${target%/*} GOARCH=${target#*/} go build -trimpath -buildvcs=auto -ldflags='-s -w' -o "$out/$name" ./cmd/otpd
done
cp LICENSE "$out"
bash scripts/licenses.sh "$out"/otpd-* >"$out/THIRD_PARTY_LICENSES"

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# The archives of all systems unpack into one folder, libotpd.
for target in $TARGETS; do
	name=libotpd-$VERSION-${target/\//-}.tar.gz
	if [ "$target" != windows/amd64 ] && [ "$target" != "$(go env GOHOSTOS)/$(go env GOHOSTARCH)" ]; then
		echo "left out, because it must be built on that system: $name"
		continue
	fi

	echo "$name"
	folder=$work/$target/libotpd
	library=$(GOOS=${target%/*} GOARCH=${target#*/} GOFLAGS="${GOFLAGS:-} -trimpath" bash scripts/native.sh "$folder")
	cp LICENSE "$folder"
	bash scripts/licenses.sh "$library" >"$folder/THIRD_PARTY_LICENSES"
	tar -czf "$out/$name" -C "$work/$target" libotpd
done

# Outside of the repository, the links of the package's README need a full address.
package=$work/npm
mkdir "$package"
cp -r clients/typescript/{dist,package.json,LICENSE} "$package"
sed "s,](\.\./\.\./,](https://github.com/otpd/otpd/blob/$(git rev-parse HEAD 2>/dev/null || echo main)/,g" \
	clients/typescript/README.md >"$package/README.md"
(cd "$package" && npm pack --silent --ignore-scripts --pack-destination "$out")

cd "$out"
files=(*)
if command -v sha256sum >/dev/null; then sha256sum "${files[@]}"; else shasum -a 256 "${files[@]}"; fi >SHA256SUMS
echo "the release is in $out"
