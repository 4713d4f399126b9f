#!/usr/bin/env bash
# Usage: scripts/csharp.sh test | dotnet | build OTPD DIR
#
#   test    builds clients/csharp with the SDK's analyzers, and runs its unit tests and the conformance suite on .NET and on Mono
#   dotnet  prints the path of the .NET SDK's command
#   build   generates the test classes with the program OTPD, and builds DIR/bin/Otpd.Tests.dll, which is also the suite's driver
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

# Debian's mono-runtime alone cannot load netstandard assemblies.
find_mono() {
	if command -v mono >/dev/null && [ -e "$(dirname "$(readlink -f "$(command -v mono)")")/../lib/mono/4.5/Facades/netstandard.dll" ]; then
		command -v mono
	else
		bash "$root/scripts/conda.sh" mono bin/mono mono=6.12 "Mono 6 (on Debian: mono-devel)"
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

# After build: the library as Unity compiles it for WebGL, with its own tests.
build_webgl() {
	"$(find_dotnet)" build "$1/src/webgl" --configuration Release --output "$1/webgl" --source "$1/packages" --disable-build-servers --verbosity quiet
}

run_tests() {
	local runtime runtimes=()
	runtimes+=("$(find_dotnet)")
	runtimes+=("$(find_mono)")
	work=$(mktemp -d)
	trap 'rm -rf "$work"' EXIT
	go -C "$root" build -o "$work/otpd" ./cmd/otpd
	build "$work/otpd" "$work"
	build_webgl "$work"
	cp "$root/tiles/testdata/vectors.txt" "$work/bin"
	"${runtimes[0]}" "$work/webgl/Otpd.WebGL.Tests.dll"
	for runtime in "${runtimes[@]}"; do
		echo "$runtime"
		"$runtime" "$work/bin/Otpd.Tests.dll"
		"$work/otpd" conform --timeout 1m -- "$runtime" "$work/bin/Otpd.Tests.dll" | grep -v '^ok '
	done
}

case ${1:-} in
test) run_tests ;;
dotnet) find_dotnet ;;
build) build "$2" "$3" ;;
*)
	echo "usage: scripts/csharp.sh test | dotnet | build OTPD DIR" >&2
	exit 2
	;;
esac
