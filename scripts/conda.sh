#!/usr/bin/env bash
# Usage: scripts/conda.sh NAME PATH PACKAGE ADVICE
#
# Prints the path of a program from conda-forge. PACKAGE is installed into the folder NAME of the user's cache, unless
# it is there already, and PATH is the program within that folder. ADVICE says what to install without micromamba.
set -euo pipefail
name=$1
path=$2
package=$3
advice=$4
dir=${XDG_CACHE_HOME:-$HOME/.cache}/otpd/$name

if ! [ -e "$dir/installed" ]; then
	if ! command -v micromamba >/dev/null; then
		echo "$name is missing. Install $advice, or micromamba, with which the tests install it in $dir" >&2
		exit 1
	fi
	rm -rf "$dir"
	micromamba create --quiet --yes --prefix "$dir" --override-channels --channel conda-forge "$package" >&2
	touch "$dir/installed"
fi
echo "$dir/$path"
