#!/usr/bin/env bash
# Usage: scripts/test.sh [--integration | --all | STAGE...]
#
# Runs the stages of make test, of make test-integration or of make test-all, or only those named. A stage that fails
# does not stop the others, and the last lines name all that have failed. Each stage is a function stage_NAME below, and
# runs in a shell of its own, under set -e.
#
#   TESTFLAGS    is passed to go test, for example -json
#   SEEDS, SEED  how many worlds are simulated, and the first seed. With 0, the default, the seeds are fresh
#   FUZZTIME     how long each fuzz target runs, as a time or as a number of inputs
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

# make test. These stages need only Go, and install nothing.
quick=(format vet short daemon)
# make test-integration. Its tests mostly wait for processes and timers, so the linters run beside them, and so does the
# compiler for the stage race. That stage comes last, alone.
linters=(tidy shellcheck c python pages typescript golangci staticcheck race-build)
integration=(tests compat native csharp godot panda3d deploy)
# What make test-all adds to both.
long=(long workers race-all race-processes systems release sim fuzz mutants)

# No test reads debug information, which is slow to link. Flags for the compiler would give the tests a build cache of
# their own, so that everything would be compiled twice.
export GOFLAGS="${GOFLAGS:--buildvcs=false}"
[[ $GOFLAGS == *-ldflags=* ]] || GOFLAGS="-ldflags=-w $GOFLAGS"
: "${FUZZTIME:=20000x}" "${SEEDS:=300}" "${SEED:=0}"
# The go command needs a place for its caches, even for a user without a home.
if [ -z "${HOME:-}" ]; then
	HOME=$(mktemp -d)
	export HOME
fi
command -v go >/dev/null || PATH=$PATH:/usr/local/go/bin
export PATH FUZZTIME SEEDS SEED
# A game's test skips a client whose tool is missing (otpdtest/steptest). Here that is a failure.
export OTPD_TEST_TOOLS=required
processors=$(getconf _NPROCESSORS_ONLN)

# roomy runs a compiler or a linter, which would otherwise spend much of its time collecting garbage.
roomy() { GOGC=400 GOMEMLIMIT=3GiB "$@"; }

# compile compiles packages and their tests. go build would also link every program, only to discard it.
compile() { roomy go list -export -test "$@" >/dev/null; }

# logged keeps the output of tests for the summary at the end.
logged() { tee -a "${test_log:-/dev/null}"; }

go_test() {
	local flags
	read -ra flags <<<"${TESTFLAGS:-}"
	go test ${flags[@]+"${flags[@]}"} -vet=off "$@" | logged
}

# read_packages COMMAND... sets the array packages to the lines that a command prints.
read_packages() {
	local lines
	lines=$("$@")
	read -ra packages <<<"${lines//$'\n'/ }"
}

# slowest_first lists all packages. The slowest come first, so that the others run while those wait.
slowest_first() {
	local first=(./cmd/otpd ./internal/test/compat ./messagedirector ./database/sqldb ./otpdtest)
	{ go list "${first[@]}" && go list ./...; } | awk '!seen[$0]++'
}

# without PATTERN COMMAND... drops the packages whose paths end in a pattern from what a command lists.
without() { "${@:2}" | grep -vE "/($1)\$"; }

# The stages of make test.

stage_format() {
	local wrong
	wrong=$(go tool gofumpt -l .)
	if [ -n "$wrong" ]; then
		printf 'not formatted (run: go tool gofumpt -w .):\n%s\n' "$wrong"
		return 1
	fi
}

stage_vet() { roomy go vet ./...; }

# short_tests FLAG ARGUMENT... runs short tests, and prints what internal/test/shortreport makes of them with a flag.
# Go repeats only those that a change may affect, as long as no flag such as -shuffle or -exec turns its test cache off.
# The properties get the same cases each time, so that a change fails here because of what it changed.
short_tests() {
	RAPID_SEED=${RAPID_SEED:-1} go test -short -json -vet=off "${@:2}" | go run ./internal/test/shortreport "$1"
}

# The short tests of every package: see internal/rig/tier.
stage_short() {
	compile ./...
	if [ -n "${TESTFLAGS:-}" ]; then
		RAPID_SEED=${RAPID_SEED:-1} go_test -short -count=1 ./...
		return
	fi

	# These two ask the go command about other packages, and the cache does not see what that reads.
	local failed=0
	read_packages without 'otpd/link|internal/test/layout' slowest_first
	short_tests -left=false "${packages[@]}" | logged || failed=1
	short_tests -left=false -count=1 ./link ./internal/test/layout | logged || failed=1
	return $failed
}

# A real daemon on SQLite, with a game and with players that connect by QUIC.
daemon_tests='^(TestDemoJSONHasItsKeys|TestWorldOutlivesItsAI)$'
stage_daemon() { go_test -count=1 -run "$daemon_tests" ./cmd/otpd; }

# The stages of make test-integration.

# What the tests need besides Go: see scripts/need.sh.
stage_tools() {
	go version
	bash scripts/need.sh
}

stage_build() { compile ./...; }

# with_tiers lists the packages whose tests can reach internal/rig/tier. All others have only short tests.
with_tiers() {
	local format='{{range .Deps}}{{if eq . "github.com/otpd/otpd/internal/rig/tier"}}{{$.ImportPath}}{{end}}{{end}}'
	go list -test -f "$format" ./... | sed -n 's/\.test$//p'
}

# The tests that make test has left out, except for the long ones, in a random order and never from the cache. The
# short run says which those are; after make test, Go's cache has its results. A cluster declares a process dead that
# gets too little time, so there is only one package for each processor, and compat with its compilers runs apart.
stage_tests() {
	local left names
	read_packages without internal/test/compat with_tiers
	left=$(short_tests -left "${packages[@]}")
	[ -n "$left" ]

	names=$(cut -d' ' -f2 <<<"$left" | sort -u | paste -sd'|')
	read_packages grep -xF "$(cut -d' ' -f1 <<<"$left")" <(slowest_first)
	RAPID_SEED=${RAPID_SEED:-1} go_test -shuffle=on -p "$processors" -parallel 4 -timeout 35m \
		-run "^($names)\$" -skip "$daemon_tests" "${packages[@]}"
}

# The last release, built from the git history, keeps working, and the data of all releases opens: see
# internal/test/compat.
stage_compat() { go_test -shuffle=on -parallel 4 -timeout 20m ./internal/test/compat; }

stage_tidy() { go mod tidy -diff; }

stage_staticcheck() { roomy go tool staticcheck ./...; }

# These five check only new code: see scripts/lint.sh.
stage_golangci() { roomy bash scripts/lint.sh go; }
stage_shellcheck() { bash scripts/lint.sh shell; }
stage_c() { bash scripts/lint.sh c; }
stage_python() { bash scripts/lint.sh python; }
stage_pages() { bash scripts/lint.sh pages; }

# The client for browsers is compiled, and committed so that nobody needs Node.js to build otpd. It must be what its
# sources say. The pages of the console and of examples/sandbox, and the C# client's .jslib, are checked with the same
# tools.
stage_typescript() {
	out=$(mktemp -d)
	trap 'rm -rf "$out"' EXIT
	cp -r clients/typescript/{src,test,*.json} "$out"
	cp clients/csharp/package/Runtime/Otpd.jslib "$out/test/jslib.js" # the linter goes by the extension
	(
		cd "$out"
		npm ci --silent --no-audit --no-fund
		npm run --silent build
		npm run --silent check
		npm run --silent lint
	)

	bash scripts/console.sh "$out/node_modules"
	PATH=$out/node_modules/.bin:$PATH
	tsc --project examples/sandbox
	oxlint --deny-warnings examples/sandbox

	cp -r internal/test/openid "$out"
	(cd "$out/openid" && npm ci --silent --no-audit --no-fund && tsc && oxlint --deny-warnings provider.js)

	# The script of otpdtest/steptest, and the step that docs/games/walls.md shows. The provider has the types of Node.js.
	cp otpdtest/steptest/runner.mjs internal/test/walls/page/rules.js "$out/openid"
	(
		cd "$out/openid"
		mkdir node_modules/@otpd && ln -s "$out" node_modules/@otpd/client
		echo "export * from '@otpd/client/tiles'" >otpd-tiles.d.ts
		echo '{ "extends": "./tsconfig.json", "include": ["runner.mjs", "rules.js"] }' >steps.json
		tsc --project steps.json
		oxlint --deny-warnings runner.mjs rules.js
	)

	if ! diff -r "$out/dist" clients/typescript/dist; then
		echo "clients/typescript/dist is not what src says: run npm ci and npm run build there"
		return 1
	fi
}

# The native library in C and Python, and four players who meet with it. The engines' stages test it as their carrier.
stage_native() {
	bash scripts/need.sh
	OTPD_TEST_ALL=1 go_test -count=1 -p 1 -timeout 20m -run '^TestNative' ./cmd/libotpd/... ./cmd/otpd
}

# The client for C#, on .NET and on Mono, and its .jslib in Chromium.
stage_csharp() {
	bash scripts/csharp.sh test 2>&1 | logged
	bash scripts/need.sh --long
	OTPD_TEST_ALL=1 go_test -count=1 -run CSharp ./cmd/otpd
}

# The addon in the real engine: its warnings as errors, the conformance suite, the street, and the template.
stage_godot() {
	"$(bash scripts/godot.sh)" --version
	OTPD_TEST_ALL=1 go_test -count=1 -run Godot ./cmd/otpd
}

# The example for Panda3D, and Panda3D's own reader of .dc files.
stage_panda3d() {
	local python
	python=$(bash scripts/panda3d.sh)
	(
		cd examples/panda3d
		"$python" -m ruff check --no-cache .
		"$python" -m ruff format --no-cache --diff .
		"$python" -m mypy --cache-dir=/dev/null .
	)

	OTPD_TEST_ALL=1 go_test -count=1 -run Panda3D ./cmd/otpd
}

# What Docker Compose, Kubernetes and Prometheus say to the examples.
# The tests in cmd/otpd ask systemd, and compare them with the settings.
stage_deploy() {
	roomy go -C internal/test/deploycheck run .
	bash scripts/alerts.sh
}

# with_goroutines lists the packages whose code or tests start a goroutine.
with_goroutines() {
	local starts='^[[:space:]]*go (func|[[:alnum:]_.]+\()|\.Go\(|time\.AfterFunc\('
	local package dir
	for package in $(slowest_first); do
		dir=.${package#github.com/otpd/otpd}
		if grep -qE "$starts" "$dir"/*.go; then
			echo "$package"
		fi
	done
}

# race_test runs tests with the race detector. That has a build cache of its own in any case, so it can do without
# debug information.
race_test() { go_test -race -gcflags=all=-dwarf=false -shuffle=on -timeout 30m "$@"; }

# race_compile PATTERN compiles the packages with goroutines for the race detector, except for those that end in a
# pattern. It leaves them in the array packages.
race_compile() {
	read_packages without "$1" with_goroutines
	compile -race -gcflags=all=-dwarf=false "${packages[@]}"
}

# race_short PATTERN FLAG... runs the short tests of those packages.
race_short() {
	race_compile "$1"
	RAPID_SEED=${RAPID_SEED:-1} race_test -short -p "$processors" "${@:2}" "${packages[@]}"
}

# These take too long with the detector. The stage race-processes has them.
slow_in_a_race='cmd/otpd|database/sqldb|otpdtest'
not_in_the_stage_race="$slow_in_a_race|aicore|otpdtest/chaos|(bench|examples|internal/test|internal/rig)(/.*)?"

stage_race-build() { race_compile "$not_in_the_stage_race"; }

# Only where a race would be one in a server or a client: not in games, measuring tools or the AI's pure core, and not
# in the slower tests that drive a core from one goroutine, or count allocations. The stage race-all has those, too.
stage_race() {
	local pure='Scenarios|StoredScenarios|ExplainAgrees|NothingIsLeftOfSessions|Views.*BecomeExact|SmallValuesSave'
	pure+='|ASlowLinkFinds|AHealthyClientIsNotThrottled|ABudget|FogKeeps|WaitlistsFollow|LatestValuesAgainst'
	pure+='|KeptTransactionsAreBounded|.*AllocatesLinearly|Chaos$'
	race_short "$not_in_the_stage_race" -skip "^Test($pure)"
}

# The stages that make test-all adds.

# All tests, the long ones too. The properties get fresh cases.
stage_long() {
	bash scripts/need.sh --long
	compile ./...
	export OTPD_TEST_ALL=1

	# A test of cmd/otpd can keep a processor busy, and its cluster declares a process dead that gets too little time.
	# The tests of the engines have stages of their own.
	local failed=0
	go_test -shuffle=on -parallel "$processors" -timeout 60m -skip 'Godot|CSharp|Panda3D|^TestNative' ./cmd/otpd || failed=1
	read_packages without cmd/otpd slowest_first
	go_test -shuffle=on -p "$processors" -parallel 4 -timeout 30m "${packages[@]}" || failed=1
	return $failed
}

# Reconnecting, draining and failover with three workers in each agent, which is the default for six cores.
stage_workers() {
	local failed=0
	GOMAXPROCS=6 go_test -count=1 -p 1 -parallel 4 ./internal/daemon ./server || failed=1
	OTPD_WORKERS=3 OTPD_TEST_ALL=1 go_test -count=1 -parallel "$processors" -timeout 30m \
		-run 'Session|Player|Drain|Terminated|ComesBack|Returns|Moves|OutlivesItsDaemon|Ledger|Nginx' \
		-skip 'Godot|^TestNative' ./cmd/otpd || failed=1
	return $failed
}

stage_race-all() { race_short "$slow_in_a_race"; }

# Tests with real processes and databases, under the race detector. In cmd/otpd it watches the games and the players,
# which run in the test's own process; in the other packages it watches the daemon, too.
stage_race-processes() {
	local failed=0
	OTPD_TEST_ALL=1 race_test -parallel "$processors" -run '^Test(AI|K6|WorldOutlives|Crash$)' ./cmd/otpd || failed=1
	race_test -p 1 ./internal/daemon ./messagedirector ./server ./client || failed=1

	# SQLite is so slow with the detector that its queries miss their deadlines beside other tests.
	race_test -short -p 1 ./database/sqldb ./otpdtest || failed=1
	return $failed
}

# Windows and macOS have files of their own. This compiles what users build or import, with all that it needs; the
# project's own test tools need Unix. Nothing runs the result, so it is not optimised.
stage_systems() {
	read_packages without 'internal/.*|bench(/.*)?' go list ./...
	local target
	for target in windows/amd64 darwin/arm64; do
		echo "$target"
		CGO_ENABLED=0 GOOS=${target%/*} GOARCH=${target#*/} \
			roomy go list -export -gcflags='all=-N -l -dwarf=false' "${packages[@]}" >/dev/null
	done
}

# A release, for one processor of each system.
stage_release() {
	bash scripts/need.sh --release
	out=$(mktemp -d)
	trap 'rm -rf "$out"' EXIT
	local native
	native=$(go env GOOS)/$(go env GOARCH)
	VERSION="test" TARGETS="$native windows/amd64 darwin/arm64" roomy bash scripts/release.sh "$out"

	cd "$out"
	sha256sum --check SHA256SUMS
	tar -tzf libotpd-test-windows-amd64.tar.gz libotpd/libotpd.dll libotpd/otpd.h
	grep -q '^==> github.com/quic-go/quic-go@' THIRD_PARTY_LICENSES
	"./otpd-test-${native/\//-}" version
	npm install --silent --no-audit --no-fund --offline --prefix . ./otpd-client-*.tgz
	node --input-type=module -e "import { connect } from '@otpd/client'; import '@otpd/client/predict'"
	node --input-type=module -e "import { ray, slide } from '@otpd/client/tiles'"
	node --input-type=module -e "import { loadMap } from '@otpd/client/tiled'"
}

# A failure prints the command that repeats it.
stage_sim() {
	go_test -run 'TestSeeds|TestPayments|TestHandlersGiveWay|TestTowns|TestForests' -count=1 -v -timeout 0 \
		./internal/test/sim -seed "$SEED" -seeds "$SEEDS" -towns $((SEEDS / 3)) -forests $((SEEDS / 10))
	go_test -run TestMines -count=1 -v -timeout 0 ./internal/test/sim -seed "$SEED" -mines $((SEEDS / 10))
	go_test -run 'TestSecrets|TestHandovers' -count=1 -v -timeout 0 ./internal/test/sim -seed "$SEED" -seeds "$SEEDS"
	go run ./internal/test/sim/cmd/simulate -crowds -seed $((SEED ? SEED : RANDOM << 15 | RANDOM)) -seeds $((SEEDS / 3))
	go run ./internal/test/sim/cmd/simulate -bypass -seed $((SEED ? SEED : RANDOM << 15 | RANDOM)) -seeds $((SEEDS / 3))
	go run ./internal/test/sim/cmd/simulate -early -seed $((SEED ? SEED : RANDOM << 15 | RANDOM)) -seeds $((SEEDS / 3))
	go_test -run TestGames -count=1 -v -timeout 0 ./internal/test/games -seed "$SEED" -games "$SEEDS"
}

# go test fuzzes one target of one package at a time. By default it may spend a minute on shrinking each new input.
stage_fuzz() {
	local format='{{range .TestGoFiles}}{{$.Dir}}/{{.}}{{"\n"}}{{end}}{{range .XTestGoFiles}}{{$.Dir}}/{{.}}{{"\n"}}{{end}}'
	local files file names target targets=0
	files=$(go list -f "$format" ./...)
	for file in $files; do
		names=$(sed -nE 's/^func (Fuzz[A-Za-z0-9_]*)\(.*/\1/p' "$file")
		for target in $names; do
			targets=$((targets + 1))
			echo "$(dirname "$file") $target"
			go test -run '^$' -fuzz "^$target\$" -fuzztime "$FUZZTIME" -fuzzminimizetime 100x "$(dirname "$file")"
		done
	done
	[ "$targets" -gt 0 ]
}

stage_mutants() { bash scripts/mutants.sh; }

# This stage runs only when it is named.

# The hot path's micro-benchmarks against internal/test/benchcheck/baseline.txt. It measures, and needs a quiet machine.
stage_bench() { go run ./internal/test/benchcheck; }

# failures has the names of the stages that have failed, and failed_tests what went wrong in them.
failures=
failed_tests=

# summarize prints the lines of a log that say which tests have failed, and where. A program that has crashed names no
# test, so then it prints the last lines.
summarize() {
	local failed='--- FAIL|panic:|FAIL[[:space:]]|[[:space:]]+Error( Trace)?:'
	local hung='[[:space:]]+Test[^ ]+ \([0-9hms]+\)$'
	{ grep -aE -m 15 "^($failed|$hung)" "$1" || tail -n 10 "$1"; } | cut -c -200
}

run() {
	local stage start log
	for stage in "$@"; do
		echo "==> $stage"
		start=$SECONDS
		log=$(mktemp)
		if test_log=$log bash scripts/test.sh --stage "$stage" </dev/null; then
			echo "    $stage: $((SECONDS - start)) s"
		else
			echo "    $stage: FAILED after $((SECONDS - start)) s" >&2
			failures+=" $stage"
			failed_tests+=$(summarize "$log")$'\n'
		fi
		rm -f "$log"
	done
}

# stop_if_failed ends the script if a stage has failed.
stop_if_failed() {
	if [ -n "$failures" ]; then
		echo "==> FAILED after $SECONDS s:$failures" >&2
		sed '/^$/d; s/^/    /' <<<"$failed_tests" >&2
		echo "    To repeat only what failed: bash scripts/test.sh$failures" >&2
		exit 1
	fi
}

run_integration() {
	run tools build
	stop_if_failed

	lint_log=$(mktemp)
	set -m # gives the linters a process group, by which they are ended
	nice -n 19 bash scripts/test.sh "${linters[@]}" </dev/null >"$lint_log" 2>&1 &
	set +m
	linting=$!
	trap 'kill -- -$linting 2>/dev/null || true; rm -f "$lint_log"' EXIT

	run "${integration[@]}"

	# On a busy machine the lowest priority gets almost no time, and only root can raise it. So the linters that have
	# not passed yet start again.
	kill -- -$linting 2>/dev/null || true
	wait $linting 2>/dev/null || true
	trap 'rm -f "$lint_log"' EXIT # the id of their group is free again
	local stage
	for stage in "${linters[@]}"; do
		grep -E "^    $stage: [0-9]+ s\$" "$lint_log" || run "$stage"
	done

	run race
}

left=
case ${1:-} in
--stage)
	"stage_$2"
	exit
	;;
"")
	run "${quick[@]}"
	left="Left to make test-integration: PostgreSQL, clusters, browsers, proxies, the last release, the clients for
    TypeScript, C#, Godot, C and Python, the linters, the files in deploy, and the race detector."
	;;
--integration)
	run_integration
	left="Left to make test-all: the long tests, games and processes under the race detector, Windows and macOS,
    the files of a release, fresh seeds, fuzzing and the mutants."
	;;
--all)
	run "${quick[@]}"
	stop_if_failed
	run_integration
	run "${long[@]}"
	;;
*)
	for stage in "$@"; do
		if ! declare -F "stage_$stage" >/dev/null; then
			echo "scripts/test.sh: there is no stage $stage. The stages are:" >&2
			compgen -A function stage_ | sed 's/^stage_//' | xargs >&2
			exit 2
		fi
	done
	run "$@"
	;;
esac

stop_if_failed
echo "==> all passed in $SECONDS s"
if [ -n "$left" ]; then
	echo "    $left"
fi
