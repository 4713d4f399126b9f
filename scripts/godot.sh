#!/usr/bin/env bash
# Usage: scripts/godot.sh
#
# Prints the path of Godot 4, for the tests of clients/godot: $OTPD_GODOT, or a godot on PATH, or one in the user's cache folder.
# The last is unpacked from Debian testing with its libraries, from the machine's own mirror. That takes 520 MB, needs no root, and
# changes nothing outside of that folder.
set -euo pipefail

for godot in "${OTPD_GODOT:-}" godot godot4; do
	if command -v "$godot" >/dev/null && [[ $("$godot" --version) == 4.* ]]; then
		command -v "$godot"
		exit
	fi
done

missing() {
	echo "godot.sh: Godot 4 is missing and cannot be installed from here: $1" >&2
	echo "godot.sh: download it from godotengine.org, and set OTPD_GODOT to its path" >&2
	exit 1
}

dir=${XDG_CACHE_HOME:-$HOME/.cache}/otpd/godot
if ! [ -x "$dir/godot" ]; then
	command -v apt-get >/dev/null || missing "there is no apt-get"
	mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Origin: Debian' 'Label: Debian' | sed -n 1p)
	[ -n "$mirror" ] || missing "apt knows no mirror of Debian; if this is Debian, run apt-get update"
	rm -rf "$dir"
	mkdir -p "$dir"/apt/{lists/partial,cache/archives/partial,none}
	touch "$dir/apt/status"
	echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror testing main" >"$dir/apt/sources.list"
	apt=(apt-get -q -y -o Acquire::Retries=5 -o Acquire::Languages=none -o "Dir::Etc::SourceList=$dir/apt/sources.list"
		-o "Dir::Etc::SourceParts=$dir/apt/none" -o "Dir::State::Lists=$dir/apt/lists" -o "Dir::Cache=$dir/apt/cache"
		-o "Dir::State::status=$dir/apt/status")
	{ "${apt[@]}" update && "${apt[@]}" install --download-only --no-install-recommends godot; } >&2 || missing "apt-get failed"
	for deb in "$dir"/apt/cache/archives/*.deb; do
		dpkg-deb --extract "$deb" "$dir/root"
	done
	rm -rf "$dir/apt"
	# It needs a newer C library than the system may have, so it is started by its own loader.
	loader=$(echo "$dir"/root/usr/lib/*-linux-gnu/ld-linux*.so.?)
	lib=$(dirname "$loader")
	printf '#!/bin/sh\nexec "%s" --library-path "%s" "%s" "$@"\n' "$loader" "$lib:$lib/pulseaudio" "$dir/root/usr/bin/godot" >"$dir/godot"
	chmod +x "$dir/godot"
fi
echo "$dir/godot"
