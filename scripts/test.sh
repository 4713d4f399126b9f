#!/usr/bin/env bash
# Usage: scripts/test.sh [--all | STAGE...]
#
# Runs the stages of `make test`, with --all those of `make test-all`, or only those named. It stops at the first that fails, and names it.
# Each stage is a function stage_NAME below and runs in a shell of its own, under set -e.
# TESTFLAGS is passed to go test, for example -json.
# FUZZTIME is how long each fuzz target is run, SEEDS how many worlds are simulated, from SEED on (0: fresh ones). By default FUZZTIME is a
# number of inputs: when a time is over, go test before 1.27 sometimes fails with "context deadline exceeded" on a busy
# machine (golang.org/issue/75804).
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

# The tests mostly wait for processes and timers, so the linters run beside them, at the lowest priority.
linters=(format tidy typescript vet staticcheck)
# What does not fit into the 12 minutes of make test.
long=(csharp godot panda3d race systems deploy sim fuzz)

# No test reads debug information, which is slow to compile and link. Stack traces do not need it.
export GOFLAGS="${GOFLAGS:--buildvcs=false}"
[[ $GOFLAGS == *-dwarf=* ]] || GOFLAGS="-gcflags=all=-dwarf=false -ldflags=-w $GOFLAGS"
: "${FUZZTIME:=20000x}"
: "${SEEDS:=300}" "${SEED:=1}"
# The go command needs a place for its caches, even for a user without a home.
if [ -z "${HOME:-}" ]; then
	HOME=$(mktemp -d)
	export HOME
fi
command -v go >/dev/null || PATH=$PATH:/usr/local/go/bin
export PATH FUZZTIME SEEDS SEED
# The compiler, the linker and the linters spend much of their time collecting garbage. The tests run with Go's defaults.
export GOGC=400 GOMEMLIMIT=3GiB
go_test() { go test ${TESTFLAGS:-} -vet=off -exec 'env -u GOGC -u GOMEMLIMIT' "$@"; }

# What the tests need besides Go: see scripts/need.sh.
stage_tools() {
	go version
	bash scripts/need.sh
}

# Compiles every package. go build would also link every program, only to discard it.
stage_build() { go list -export ./... >/dev/null; }

# A release, for one processor of each system. Other systems have files of their own, which nothing else here compiles.
stage_systems() {
	out=$(mktemp -d)
	trap 'rm -rf "$out"' EXIT
	local native
	native=$(go env GOOS)/$(go env GOARCH)
	VERSION=test TARGETS="$native windows/amd64 darwin/arm64" bash scripts/release.sh "$out"
	cd "$out"
	sha256sum --check SHA256SUMS
	"./otpd-test-${native/\//-}" version
	npm install --silent --no-audit --no-fund --offline --prefix . ./otpd-client-*.tgz
	node --input-type=module -e "import { connect } from '@otpd/client'; import '@otpd/client/predict'"
}

stage_vet() { go vet ./...; }

# go tool would ignore the compiler flags in GOFLAGS, and so compile the standard library a second time.
stage_staticcheck() { go run honnef.co/go/tools/cmd/staticcheck ./...; }

stage_format() {
	local wrong
	wrong=$(go run mvdan.cc/gofumpt -l .)
	if [ -n "$wrong" ]; then
		printf 'not formatted (run: go tool gofumpt -w .):\n%s\n' "$wrong"
		return 1
	fi
}

stage_tidy() { go mod tidy -diff; }

# The addon in the real engine: its warnings as errors, the conformance suite, the street, and the template.
stage_godot() {
	"$(bash scripts/godot.sh)" --version
	OTPD_TEST_ALL=1 go_test -count=1 -run Godot ./cmd/otpd
}

# What Docker Compose, Kubernetes and Prometheus say to the examples.
# The tests in cmd/otpd ask systemd, and compare them with the settings.
stage_deploy() { go -C internal/test/deploycheck run . && bash scripts/alerts.sh; }

# The client for browsers is compiled, and committed so that nobody needs Node.js to build otpd. It must be what its sources say.
# The pages of the console and of examples/sandbox, and the C# client's .jslib, are checked with the same tools.
stage_typescript() {
	out=$(mktemp -d)
	trap 'rm -rf "$out"' EXIT
	cp -r clients/typescript/{src,test,*.json} "$out"
	cp clients/csharp/package/Runtime/Otpd.jslib "$out/test/jslib.js" # the linter goes by the extension
	if ! (cd "$out" && npm ci --silent --no-audit --no-fund && npm run --silent build && npm run --silent check && npm run --silent lint) ||
		! bash scripts/console.sh "$out/node_modules" ||
		! (PATH=$out/node_modules/.bin:$PATH && tsc --project examples/sandbox && oxlint --deny-warnings examples/sandbox); then
		return 1
	fi
	if ! diff -r "$out/dist" clients/typescript/dist; then
		echo "clients/typescript/dist is not what src says: run npm ci and npm run build there"
		return 1
	fi
}

# The example for Panda3D, and Panda3D's own reader of .dc files.
stage_panda3d() {
	local python
	python=$(bash scripts/panda3d.sh)
	(cd examples/panda3d && "$python" -m ruff check --no-cache . && "$python" -m ruff format --no-cache --diff . && "$python" -m mypy --cache-dir=/dev/null .)
	OTPD_TEST_ALL=1 go_test -count=1 -run Panda3D ./cmd/otpd
}

# The client for C#, on .NET and on Mono, and its .jslib in Chromium.
stage_csharp() {
	bash scripts/csharp.sh test
	bash scripts/need.sh --long
	OTPD_TEST_ALL=1 go_test -count=1 -run CSharpJslib ./cmd/otpd
}

# The hot path's micro-benchmarks against internal/test/benchcheck/baseline.txt. Not part of make test: it measures.
stage_bench() { go run ./internal/test/benchcheck; }

# What was released keeps working. The old side is built from the git history: see internal/test/compat.
stage_compat() { go_test -count=1 -timeout 20m ./internal/test/compat; }

# The slowest packages come first, so that the others run while those wait.
packages() {
	local first=(./cmd/otpd ./internal/test/compat ./internal/messagedirector ./database/sqldb)
	{ go list "${first[@]}" && go list ./...; } | awk '!seen[$0]++'
}

# All tests but the long ones: see internal/test/tier. They include the stage above. The properties get the same cases each time, so
# that a change fails here because of what it changed. The stage below gives them fresh ones.
stage_tests() { RAPID_SEED=${RAPID_SEED:-1} go_test -shuffle=on -p 3 -parallel 4 -timeout 20m $(packages); }

# All tests, the long ones too, with the race detector. With it, one package keeps two processors busy, and more would starve its servers.
stage_race() {
	bash scripts/need.sh --long
	go list -race -export ./... >/dev/null # -p would hold back the compiler, too
	local processors narrow others
	processors=$(getconf _NPROCESSORS_ONLN)
	race() { OTPD_TEST_ALL=1 go_test -race -shuffle=on -timeout 30m "$@"; }

	# A test of cmd/otpd can keep a processor busy, and its cluster declares a process dead that gets too little time. The faults take so long
	# that they need a time limit of their own.
	race -parallel "$processors" -run ^TestFaults ./cmd/otpd
	race -parallel "$processors" -skip ^TestFaults ./cmd/otpd

	# The narrow packages mostly use a single processor, so they run side by side. The two copy tests use one processor each.
	local copies=^TestCopyOfAMillionObjects
	narrow=$(go list ./database/sqldb ./internal/test/sim/... ./internal/test/layout ./stateserver ./wire ./do)
	others=$(packages | grep -vxF "$narrow"$'\n'"$(go list ./cmd/otpd)")
	race -p $(((processors + 1) / 2)) -parallel 4 $others
	race -p "$processors" -parallel 4 -skip "$copies" $narrow
	race -parallel 4 -run "$copies" ./database/sqldb
}

# The same seeds each time, so that a change fails here because of what it changed. `make sim` takes fresh ones. A failure prints the
# command that repeats it.
stage_sim() { go_test -run 'TestSeeds|TestPayments|TestHandlersGiveWay|TestTowns|TestForests' -count=1 -v -timeout 20m ./internal/test/sim -seed "$SEED" -seeds "$SEEDS" -towns $((SEEDS / 3)) -forests $((SEEDS / 10)); }

# go test fuzzes one target of one package at a time.
stage_fuzz() {
	local format='{{range .TestGoFiles}}{{$.Dir}}/{{.}}{{"\n"}}{{end}}{{range .XTestGoFiles}}{{$.Dir}}/{{.}}{{"\n"}}{{end}}'
	local files file target targets=0
	files=$(go list -f "$format" ./...)
	for file in $files; do
		for target in $(sed -nE 's/^func (Fuzz[A-Za-z0-9_]*)\(.*/\1/p' "$file"); do
			targets=$((targets + 1))
			echo "$(dirname "$file") $target"
			go test -run '^$' -fuzz "^$target\$" -fuzztime "$FUZZTIME" "$(dirname "$file")"
		done
	done
	[ "$targets" -gt 0 ]
}

if [ "${1:-}" = --stage ]; then
	"stage_$2"
	exit
fi

run() {
	local stage start
	for stage in "$@"; do
		if ! declare -F "stage_$stage" >/dev/null; then
			echo "scripts/test.sh: no stage $stage" >&2
			exit 2
		fi
		echo "==> $stage"
		start=$SECONDS
		if ! bash "$0" --stage "$stage" </dev/null; then
			echo "==> FAILED: $stage, after $((SECONDS - start)) s" >&2
			return 1
		fi
		echo "    $stage: $((SECONDS - start)) s"
	done
}

if [ $# -gt 0 ] && [ "$1" != --all ]; then
	run "$@"
	exit
fi

run tools build
lint_log=$(mktemp)
set -m # gives the linters a process group, by which they are ended
nice -n 19 bash "$0" "${linters[@]}" </dev/null >"$lint_log" 2>&1 &
set +m
linting=$!
stop_linters() { kill -- -$linting 2>/dev/null || true; }
trap 'stop_linters; rm -f "$lint_log"' EXIT
failed=0
run tests || failed=1
# On a busy machine the lowest priority gets almost no time, and only root can raise it. So those that have not passed yet start again.
stop_linters
wait $linting 2>/dev/null || true
trap 'rm -f "$lint_log"' EXIT # the id of their group is free again
for stage in "${linters[@]}"; do
	grep -E "^    $stage: [0-9]+ s\$" "$lint_log" || run "$stage" || failed=1
done
if [ $failed = 1 ]; then
	echo "==> FAILED, after $SECONDS s" >&2
	exit 1
fi
if [ "${1:-}" = --all ]; then
	run "${long[@]}"
fi
echo "==> all passed in $SECONDS s"
