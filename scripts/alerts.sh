#!/usr/bin/env bash
# Usage: scripts/alerts.sh
#
# Tests deploy/alerts.yaml with promtool, and has it parse the queries of deploy/dashboard.json. It takes the promtool on PATH, or
# unpacks that of Debian's package into the user's cache folder: installing the package would start a Prometheus.
set -euo pipefail
cd "$(dirname "$0")/../deploy"

cache=${XDG_CACHE_HOME:-$HOME/.cache}/otpd/promtool
promtool=$(command -v promtool || echo "$cache/usr/bin/promtool")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# Since Debian 13 it has a package of its own.
download() { (cd "$work" && { apt-get -q download promtool 2>/dev/null || apt-get -q download prometheus; }); }

if ! [ -x "$promtool" ]; then
	if ! download && ! { apt-get -q update && download; }; then
		echo "alerts.sh: promtool is missing and cannot be downloaded by apt-get: put it on PATH, and run again" >&2
		exit 1
	fi
	mkdir -p "$cache"
	dpkg-deb --fsys-tarfile "$work"/*.deb | tar -x -C "$cache" ./usr/bin/promtool
fi

python3 - >"$work/dashboard.yaml" <<'PYTHON'
import json

queries = [t["expr"] for panel in json.load(open("dashboard.json"))["panels"] for t in panel.get("targets", [])]
rules = [{"record": f"query{i}", "expr": q.replace("$__rate_interval", "1m")} for i, q in enumerate(queries)]
print(json.dumps({"groups": [{"name": "dashboard", "rules": rules}]}))
PYTHON
"$promtool" check rules alerts.yaml "$work/dashboard.yaml"
"$promtool" test rules alerts_test.yaml
