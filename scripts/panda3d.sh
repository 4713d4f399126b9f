#!/usr/bin/env bash
# Usage: scripts/panda3d.sh
#
# Prints the path of a Python that has Panda3D, mypy and ruff, for the tests of examples/panda3d and of otpd schema export --panda3d:
# $OTPD_PANDA3D_PYTHON, or one in the user's cache folder. The latter is installed from conda-forge, which takes about 1.4 GB.
set -euo pipefail

dir=${XDG_CACHE_HOME:-$HOME/.cache}/otpd/panda3d
python=${OTPD_PANDA3D_PYTHON:-$dir/python}

missing() {
	echo "panda3d.sh: Panda3D is missing and cannot be installed from here: $1" >&2
	echo "panda3d.sh: run pip install panda3d mypy ruff in a virtual environment, and set OTPD_PANDA3D_PYTHON to its python" >&2
	exit 1
}

complete() { "$python" -c 'import importlib.util as i, sys; sys.exit(not all(map(i.find_spec, ["panda3d", "mypy", "ruff"])))' 2>/dev/null; }

if ! complete; then
	[ -z "${OTPD_PANDA3D_PYTHON:-}" ] || missing "$python lacks panda3d, mypy or ruff"
	command -v micromamba >/dev/null || missing "there is no micromamba"
	rm -rf "$dir"
	micromamba create --quiet --yes --prefix "$dir" --override-channels --channel conda-forge panda3d=1.10 mypy ruff >&2 || missing "micromamba failed"
	# Panda3D finds its models by a variable that activating the environment would set.
	printf '#!/bin/sh\nPANDA_PRC_DIR="%s/etc/panda3d" exec "%s/bin/python" "$@"\n' "$dir" "$dir" >"$python"
	chmod +x "$python"
	complete || missing "the installation is incomplete"
fi
echo "$python"
