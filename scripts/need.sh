#!/usr/bin/env bash
# Usage: scripts/need.sh [--long | --release]
#
# Sees to it that the machine has what the tests need besides Go: a C compiler for the race detector, the server programs of
# PostgreSQL (initdb, postgres) and PgBouncer, nginx, Caddy, sqlite3, curl, the ACME server Pebble, Chromium, Node.js with npm, which compiles the client for browsers, Python, in
# which one client is written, ip, by which tests make networks, and systemd-analyze, which checks the unit in deploy. What is missing is installed by apt-get, as root or by sudo without a password. No server is
# started here: internal/rig/testpg starts its own, in a temporary directory.
# SeaweedFS, the S3 server for the tests of backups, comes from conda-forge, by micromamba.
# --long adds what only the tests of the C# client need: Emscripten, which links the C# client's .jslib.
# --release adds MinGW, which builds the native library for Windows. CMake and cJSON are for the example in C.
set -euo pipefail

# The one that the go command would take, which must find the headers of the C library, too.
have_compiler() {
	local cc
	cc=$(go env CC)
	printf '#include <stdlib.h>\nint main(void) { return EXIT_SUCCESS; }\n' | $cc -fsyntax-only -x c - 2>/dev/null && echo "$cc"
}

# The places that internal/rig/testpg looks at, too: OTPD_PG_BIN, the distribution's folder, PATH.
have_postgres() {
	local dir
	for dir in "${OTPD_PG_BIN:-}" /usr/lib/postgresql/*/bin "$(dirname "$(command -v initdb || echo /nowhere/initdb)")"; do
		if [ -x "$dir/initdb" ] && [ -x "$dir/postgres" ]; then
			echo "$dir"
			return 0
		fi
	done
	return 1
}

missing() {
	echo "need.sh: $1 is missing and cannot be installed from here: $2" >&2
	echo "need.sh: install it and run again; on Debian: apt-get install $3" >&2
	exit 1
}

# apt runs apt-get as root. It waits for another that is at work, and asks a server again that does not answer.
apt() {
	"${root[@]}" env DEBIAN_FRONTEND=noninteractive apt-get -q -y -o DPkg::Lock::Timeout=300 -o Acquire::Retries=5 "$@"
}

# install WHAT PACKAGE... installs packages, or says what a person has to do.
install() {
	local what=$1
	shift
	command -v apt-get >/dev/null || missing "$what" "there is no apt-get" "$*"
	root=()
	if [ "$(id -u)" != 0 ]; then
		command -v sudo >/dev/null && sudo -n true 2>/dev/null || missing "$what" "not root, and no sudo without a password" "$*"
		root=(sudo -n)
	fi
	echo "installing $*"
	if [ -z "${updated:-}" ]; then
		# The lists that are there may do, if one of the servers is away.
		apt update || echo "need.sh: apt-get update failed, the lists may be old" >&2
		updated=yes
	fi
	apt install --no-install-recommends "$@" || missing "$what" "apt-get install failed" "$*"
}

# Debian's package makes and starts a cluster of its own unless this setting, which comes with postgresql-common, says no.
install_postgres() {
	install PostgreSQL postgresql-common
	local conf=/etc/postgresql-common/createcluster.conf
	if [ -f "$conf" ]; then
		"${root[@]}" sed -ri 's/^#?[[:space:]]*create_main_cluster .*$/create_main_cluster = false/' "$conf"
	fi
	install PostgreSQL postgresql
}

cc=$(have_compiler) || {
	install "a C compiler" gcc libc6-dev
	cc=$(have_compiler) || missing "a C compiler" "$(go env CC) does not compile after the installation" "gcc libc6-dev"
}
echo "C compiler: $cc"
bin=$(have_postgres) || {
	install_postgres
	bin=$(have_postgres) || missing PostgreSQL "no initdb after the installation" postgresql
}
echo "PostgreSQL: $bin"
if ! command -v pgbouncer >/dev/null && ! [ -x /usr/sbin/pgbouncer ]; then
	install PgBouncer pgbouncer
	# Debian's package starts one for everybody.
	if [ -d /run/systemd/system ]; then
		"${root[@]}" systemctl disable --now pgbouncer
	fi
fi
echo "PgBouncer: $(command -v pgbouncer || echo /usr/sbin/pgbouncer)"
if ! command -v nginx >/dev/null && ! [ -x /usr/sbin/nginx ]; then
	install nginx nginx
	# Debian's package starts one on port 80, unless the machine's policy forbids it.
	if [ -d /run/systemd/system ]; then
		"${root[@]}" systemctl disable --now nginx
	else
		"${root[@]}" invoke-rc.d nginx stop || true
	fi
fi
echo "nginx: $(command -v nginx || echo /usr/sbin/nginx)"
if ! command -v caddy >/dev/null; then
	install Caddy caddy
	# Debian's package starts one on port 80.
	if [ -d /run/systemd/system ]; then
		"${root[@]}" systemctl disable --now caddy
	fi
fi
echo "Caddy: $(command -v caddy)"
# Where internal/rig/tests3 looks for it, too.
weed=$(command -v weed || bash "$(dirname "$0")/conda.sh" seaweedfs bin/weed seaweedfs SeaweedFS)
echo "SeaweedFS: $weed"
command -v sqlite3 >/dev/null || install sqlite3 sqlite3
command -v curl >/dev/null || install curl curl
command -v pebble >/dev/null || install Pebble pebble
echo "Pebble: $(command -v pebble)"
# The names that internal/test/browser looks for, too.
have_chromium() {
	command -v "${OTPD_CHROMIUM:-chromium}" || command -v chromium-browser || command -v google-chrome
}
have_chromium >/dev/null || install Chromium chromium
echo "Chromium: $(have_chromium)"
command -v npm >/dev/null || install Node.js nodejs npm
echo "Node.js: $(node --version)"
command -v python3 >/dev/null || install Python python3
python3 --version
command -v make >/dev/null || install make make
command -v ip >/dev/null || install iproute2 iproute2
echo "iproute2: $(command -v ip)"
command -v systemd-analyze >/dev/null || install systemd-analyze systemd
systemd-analyze --version | head -1
command -v ps >/dev/null || install ps procps
command -v cmake >/dev/null || install CMake cmake
$cc -fsyntax-only -x c - <<<'#include <cjson/cJSON.h>' 2>/dev/null || install cJSON libcjson-dev
if [ "${1:-}" = --release ]; then
	command -v x86_64-w64-mingw32-gcc >/dev/null || install MinGW gcc-mingw-w64-x86-64-win32
fi
if [ "${1:-}" = --long ]; then
	command -v emcc >/dev/null || install Emscripten emscripten
	echo "Emscripten: $(command -v emcc)"
fi
