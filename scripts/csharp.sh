#!/usr/bin/env bash
# Usage: scripts/csharp.sh test | dotnet | build OTPD DIR | loss [-for DURATION]
#
#   test    builds clients/csharp with the SDK's analyzers, and runs its unit tests and the conformance suite on .NET and on Mono,
#           without the native library and with it
#   dotnet  prints the path of the .NET SDK's command
#   build   generates the test classes with the program OTPD, and builds DIR/bin/Otpd.Tests.dll, which is also the suite's driver
#   loss    measures both carriers while packets are lost: see bench/loss
#
# It takes dotnet and mono from PATH. What is missing is installed from conda-forge into the user's cache folder, if micromamba is there.
# Nothing is written to the checkout, NuGet is not asked, and no build server stays behind.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1 DOTNET_SYSTEM_GLOBALIZATION_INVARIANT=1 DOTNET_GENERATE_ASPNET_CERTIFICATE=false
export DOTNET_CLI_WORKLOAD_UPDATE_NOTIFY_DISABLE=true

# Another version of the SDK may lack a reference pack, and would have to download it.
find_dotnet() {
	if command -v dotnet >/dev/null && [[ $(dotnet --version 2>/dev/null) == 8.* ]]; then
		command -v dotnet
	else
		bash "$root/scripts/conda.sh" dotnet lib/dotnet/dotnet dotnet-sdk=8 "the .NET 8 SDK"
	fi
}

# Debian's mono-runtime alone cannot load netstandard assemblies, and lacks Boehm.
find_mono() {
	if command -v mono >/dev/null && [ -x "$(command -v mono)-boehm" ] &&
		[ -e "$(dirname "$(readlink -f "$(command -v mono)")")/../lib/mono/4.5/Facades/netstandard.dll" ]; then
		command -v mono
	else
		bash "$root/scripts/conda.sh" mono bin/mono mono=6.12 "Mono 6 (on Debian: mono-devel, mono-runtime-boehm)"
	fi
}

build() {
	local otpd=$1 dir=$2 dotnet
	dotnet=$(find_dotnet)
	cp -r "$root/clients/csharp" "$dir/src"
	mkdir -p "$dir/src/test/gen" "$dir/packages"
	"$otpd" conform --write "$dir/suite"
	"$otpd" schema cs "$dir/suite/game.dc" >"$dir/src/test/gen/Game.cs"
	"$otpd" schema cs --namespace Awkward "$dir/src/test/awkward.dc" >"$dir/src/test/gen/Awkward.cs"
	"$dotnet" build "$dir/src/test" --configuration Release --output "$dir/bin" --source "$dir/packages" --disable-build-servers --verbosity quiet
}

# build_project DIR NAME builds the project DIR/src/NAME into DIR/NAME.
build_project() {
	"$(find_dotnet)" build "$1/src/$2" --configuration Release --output "$1/$2" --source "$1/packages" \
		--disable-build-servers --verbosity quiet
}

# conform_fully ARGUMENT... runs the suite, and fails if that skips a scenario.
conform_fully() {
	"$work/otpd" conform --timeout 1m "$@" | grep -v '^ok ' | tee "$work/result"
	grep -q ' 0 skipped' "$work/result"
}

# test_native RUNTIME MODE runs the suite with libotpd. In the mode pin, the fallback to WebSocket is the library's own.
test_native() {
	local tests=(env "OTPD_NATIVE=$2" "$1" "$work/bin/Otpd.Tests.dll")
	echo "$1 with libotpd: $2"
	conform_fully -- "${tests[@]}"
	conform_fully --run '^(latest|small)_' -- "${tests[@]}" signals
}

measure_loss() {
	work=$(mktemp -d)
	trap 'rm -rf "$work"' EXIT
	go -C "$root" build -o "$work/go/" ./cmd/otpd ./examples/arena ./bench/loss
	cp -r "$root/clients/csharp" "$work/src"
	mkdir "$work/packages"
	"$work/go/arena" --print-schema >"$work/game.dc"
	"$work/go/otpd" schema cs "$work/game.dc" >"$work/src/loss/Game.cs"
	build_project "$work" loss
	bash "$root/scripts/native.sh" "$work/loss" >/dev/null

	"$work/go/loss" "$@" "$work/go/arena" "$(find_dotnet)" "$work/loss/Otpd.Loss.dll"
}

run_tests() {
	local runtime runtimes=()
	runtimes+=("$(find_dotnet)")
	runtimes+=("$(find_mono)")
	work=$(mktemp -d)
	trap 'rm -rf "$work"' EXIT
	go -C "$root" build -o "$work/otpd" ./cmd/otpd
	build "$work/otpd" "$work"
	build_project "$work" webgl # the library as Unity compiles it for WebGL, with its own tests
	cp "$root/tiles/testdata/vectors.txt" "$work/bin"
	"${runtimes[0]}" "$work/webgl/Otpd.WebGL.Tests.dll"
	for runtime in "${runtimes[@]}"; do
		echo "$runtime"
		"$runtime" "$work/bin/Otpd.Tests.dll"
		"$work/otpd" conform --timeout 1m -- "$runtime" "$work/bin/Otpd.Tests.dll" | grep -v '^ok '
	done

	bash "$root/scripts/native.sh" "$work/bin"
	for runtime in "${runtimes[@]}"; do # not with Boehm, which counts no allocations
		OTPD_NATIVE=plain "$runtime" "$work/bin/Otpd.Tests.dll"
	done
	test_native "${runtimes[0]}" plain
	test_native "${runtimes[1]}-boehm" pin
}

case ${1:-} in
test) run_tests ;;
dotnet) find_dotnet ;;
loss) measure_loss "${@:2}" ;;
build) build "$2" "$3" ;;
*)
	echo "usage: scripts/csharp.sh test | dotnet | build OTPD DIR | loss [-for DURATION]" >&2
	exit 2
	;;
esac
