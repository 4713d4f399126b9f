# make test checks a change quickly, with Go alone. make test-integration installs what it needs, and checks the rest
# of what a change must pass. make test-all checks a release. The other targets are parts of these, or tools.

export GOFLAGS ?= -buildvcs=false

.PHONY: build test test-integration test-all install release site lint fuzz sim bench bench-check performance crash chaos networks mutants mutation

# A program carries its commit where git can tell it: otpd version and otpd bench show it.
STAMP := $(shell git rev-parse HEAD >/dev/null 2>&1 && echo auto || echo false)

# One static program, which runs on any Linux.
build install: export CGO_ENABLED = 0

build:
	go build -buildvcs=$(STAMP) -o bin/otpd ./cmd/otpd

test:
	@bash scripts/test.sh

test-integration:
	@bash scripts/test.sh --integration

test-all:
	@bash scripts/test.sh --all

install:
	go install -buildvcs=$(STAMP) ./cmd/otpd

# release builds static programs for Linux, macOS and Windows, the npm package and their checksums, into bin/release.
release:
	@bash scripts/release.sh

# site builds the manual into a website with search, in bin/site.
site:
	@bash scripts/site.sh

lint:
	@bash scripts/test.sh format vet tidy shellcheck c python pages typescript golangci staticcheck bench

# FUZZTIME is the time for each target, e.g. make fuzz FUZZTIME=1m
fuzz:
	@bash scripts/test.sh fuzz

# SEEDS is how many fresh worlds are simulated, e.g. make sim SEEDS=10000
sim:
	@SEED=0 bash scripts/test.sh sim

# BENCH picks the benchmarks; compare two outputs with: go tool benchstat old.txt new.txt
BENCH ?= .
bench:
	go test -run '^$$' -bench '$(BENCH)' -benchmem ./...

# ROUNDS is how often the daemon, PostgreSQL or both are killed under load; AWAY how long PostgreSQL is stopped in the other test.
ROUNDS ?= 50
AWAY ?= 30s
crash:
	OTPD_TEST_ALL=1 go test ./cmd/otpd -run 'TestCrash|TestDatabaseAway' -count=1 -v -timeout 60m -args -crash.rounds=$(ROUNDS) -crash.away=$(AWAY)

# CHAOS is how many daemons of a cluster are killed, stopped or ended, one after the other; SEED is which; FROM is the commit from which
# a cluster is updated, none: another build of this one. SHARDS is from 1 to 9.
# KILLS and BOTS are for the ledger.
KILLS ?= 300
BOTS ?= 200
CHAOS ?= 300
SHARDS ?= 1
FROM ?=
chaos:
	OTPD_TEST_ALL=1 go test ./cmd/otpd -run 'TestLedger|TestClusterInChaos|TestFaults|TestDemoWithSeveralDaemons|TestDemoInChaos' -count=1 -v -timeout 25h \
		-args -ledger.kills=$(KILLS) -ledger.bots=$(BOTS) -chaos.rounds=$(CHAOS) -chaos.seed=$(SEED) -chaos.shards=$(SHARDS) -update.from=$(FROM)

# FOR is how long the networks of some players fail again and again; SEED is what happens when.
FOR ?= 1h
SEED ?= 1
networks:
	go test ./client -run TestBadNetworks -count=1 -v -timeout 25h -args -networks.for=$(FOR) -networks.seed=$(SEED)

# bench-check fails where the hot path got slower by half, or allocates more, than internal/test/benchcheck/baseline.txt says;
# go run ./internal/test/benchcheck -update stores what is measured.
bench-check:
	@bash scripts/test.sh bench

# MUTANT picks mutants by name, e.g. make mutants MUTANT=owner
MUTANT ?=
mutants:
	@bash scripts/mutants.sh '$(MUTANT)'

# mutation breaks COUNT random conditions, one at a time, and fails if the short tests notice fewer than 80 %. SEED picks them.
COUNT ?= 200
mutation:
	go test ./internal/test/mutation -run RandomMutants -count=1 -v -timeout 0 -mutants $(COUNT) -seed $(SEED)

# performance measures all that docs/performance.md shows, and rewrites its tables. It wants a machine of its own.
performance:
	go run ./bench -page docs/performance.md
