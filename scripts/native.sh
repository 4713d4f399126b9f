#!/usr/bin/env bash
# Usage: scripts/native.sh FOLDER
#
# Builds the native library into FOLDER, copies otpd.h and otpd.gdextension there, and prints the library's path.
# It needs a C compiler. GOOS, GOARCH and CC choose another system. For Windows, CC is MinGW's by default.
set -euo pipefail
if [ $# != 1 ]; then
	echo "usage: scripts/native.sh FOLDER" >&2
	exit 2
fi
mkdir -p "$1"
out=$(cd "$1" && pwd)
cd "$(dirname "${BASH_SOURCE[0]}")/.."

case $(go env GOOS) in
windows)
	name=libotpd.dll
	linker=-static-libgcc
	export CC=${CC:-x86_64-w64-mingw32-gcc}
	;;
darwin)
	name=libotpd.dylib
	linker=-Wl,-install_name,@rpath/$name,-init,_otpd_before_go # see host.c
	;;
*)
	name=libotpd.so
	linker=-Wl,-soname,$name
	;;
esac

read -r compiler _ <<<"$(go env CC)"
if ! command -v "$compiler" >/dev/null; then
	echo "native.sh: $name needs the C compiler $compiler: install it, or name another one in CC" >&2
	exit 1
fi

CGO_ENABLED=1 go build -buildmode=c-shared -tags libotpd -ldflags="-s -w -extldflags=$linker" \
	-o "$out/$name" ./cmd/libotpd
cp cmd/libotpd/otpd.{h,gdextension} "$out"
echo "$out/$name"
