# The commands that people type; `make help` lists them. CMake does the building, with the presets of CMakePresets.json.

DATA ?= data
ACCEPTANCE_SECONDS ?= 600
FUZZ_SECONDS ?= 60
SEEDS ?= 1000
FROM ?= 1
FOR ?=
SOAK_SECONDS ?= 600
RUNS ?=
SUITES ?=
SUITE ?= bookworm
OPTIONS ?=
COMMANDS ?= 1000000
PREFIX ?= /usr/local
DESTDIR ?=

# scripts/install-toolchain puts here the tools that the machine lacks.
export PATH := $(CURDIR)/build/toolchain/bin:$(PATH)

build:
	@scripts/install-dependencies --to-run
	@scripts/build release gramme gramme-sim

run: build
	@exec build/release/gramme dev --nodes 3 --data $(DATA)

shop:
	@scripts/install-dependencies --to-shop
	@scripts/build release gramme
	@cd examples/shop && npm install --no-audit --no-fund --ignore-scripts --loglevel=error >/dev/null
	@GRAMME=$(CURDIR)/build/release/gramme exec node examples/shop/stage.js

shop-day:
	@scripts/install-dependencies --to-shop
	@scripts/build release gramme
	@cd examples/shop && npm install --no-audit --no-fund --ignore-scripts --loglevel=error >/dev/null
	@GRAMME=$(CURDIR)/build/release/gramme exec node examples/shop/day.js

install:
	@test -x build/release/gramme || { echo "build/release/gramme is missing; run 'make' first (without sudo)" >&2; exit 1; }
	@DESTDIR=$(DESTDIR) PREFIX=$(PREFIX) packaging/install build/release/gramme

deb:
	@scripts/install-dependencies --to-package
	@dpkg-buildpackage --build=binary --no-sign --post-clean
	@echo "made $$(ls -t ../gramme_*.deb | head -n 1); install it with: apt install $$(realpath "$$(ls -t ../gramme_*.deb | head -n 1)")"

check:
	@scripts/install-dependencies --to-check
	@scripts/test --quick

test: dependencies
	@scripts/test $(SUITES)

test-long: dependencies
	@scripts/test $(or $(SUITES),--long)

fresh-debian:
	@scripts/fresh-debian $(SUITE) $(SUITES)

bench: dependencies
	@scripts/build bench gramme gramme-load resp-floor
	@bench/run $(OPTIONS)

bench-cache: dependencies
	@scripts/build bench gramme gramme-load
	@bench/cache $(OPTIONS)

bench-large: dependencies
	@scripts/build bench gramme gramme-load
	@bench/large $(OPTIONS)

bench-regions: dependencies
	@scripts/build bench gramme gramme-load
	@bench/regions $(OPTIONS)

figures: dependencies
	@scripts/build bench gramme gramme-load scale-bench pool-load loop-probe
	@bench/figures $(OPTIONS)
	@bench/chart >docs/performance.svg

flamegraph: dependencies
	@scripts/build release
	@bench/flamegraph

bench-idle: dependencies
	@scripts/build release
	@bench/idle-connections

bench-start:
	@$(MAKE) --no-print-directory bench OPTIONS=--start

bench-gossip: dependencies
	@scripts/build release gossip-bench
	@build/release/gossip-bench

bench-placement: dependencies
	@scripts/build release placement
	@build/release/placement --svg bench/placement.svg

sim: dependencies
	@scripts/build release gramme-sim
	@build/release/gramme-sim $(if $(FOR),--for $(FOR),--seeds $(SEEDS)) --from $(FROM) --keep-going

fuzz: dependencies
	@scripts/fuzz $(FUZZ_SECONDS)

acceptance: dependencies build
	@ACCEPTANCE_SECONDS=$(ACCEPTANCE_SECONDS) scripts/run-script tests/cluster/acceptance.py $(RUNS)

differential: dependencies build
	@scripts/install-redis
	@/usr/bin/python3 tests/clients/differential.py --commands $(COMMANDS)

namespaces: dependencies build
	@scripts/run-script tests/cluster/long_runs/untrusted_network.py
	@scripts/run-script tests/cluster/long_runs/namespaces.py

archiving: dependencies build
	@scripts/run-script tests/cluster/long_runs/archives.py

installing: dependencies build
	@command -v debootstrap >/dev/null || apt-get install -y debootstrap
	@/usr/bin/python3 tests/package/installing.py

upgrading: dependencies
	@scripts/test upgrade

COMMIT_OF_0.2.0 = 5abfb0f
COMMIT_OF_0.3.0 = 5ecd9c4a
COMMIT_OF_0.4.0 = 9f6ddf4f
COMMIT_OF_0.5.0 = b9fd5b0e
COMMIT_OF_0.6.0 = fc5cfa2e

# These releases rely on `= {0}` clearing a whole union, as it did with the compilers of their time.
build/%/build/release/gramme:
	@mkdir -p build/$*
	@git archive $(COMMIT_OF_$*) | tar -x -C build/$*
	@CFLAGS=-fzero-init-padding-bits=unions GRAMME_STRICT=OFF build/$*/scripts/build release gramme

soak: dependencies build
	@scripts/run-script tests/cluster/workloads/soak.py $(SOAK_SECONDS)
	@scripts/run-script tests/cluster/together/soak.py $(SOAK_SECONDS)

models: dependencies
	@models/check

models-large: dependencies
	@models/check --large

docs: build
	@scripts/references
	@bench/chart >docs/performance.svg

screenshots: dependencies build
	@/usr/bin/python3 tests/page/screenshots.py

format: dependencies
	@scripts/format

lint: dependencies
	@scripts/lint

dependencies:
	@scripts/install-dependencies

clean:
	rm -rf build

help:
	@echo "Build and run:"
	@echo "  make                  build build/release/gramme and gramme-sim"
	@echo "  make run              run three nodes in the foreground, with their data in DATA=$(DATA)"
	@echo "  make shop             show a shopping cart during a network partition, in your browser"
	@echo "  make shop-day         run three million checkouts, kill a node on the way, and check every cart"
	@echo "  make deb              build the Debian package, ../gramme_VERSION_ARCHITECTURE.deb"
	@echo "  make install          install what 'make' built under PREFIX=$(PREFIX) (and DESTDIR); starts nothing"
	@echo "  make clean            remove build/; the data in DATA stays"
	@echo
	@echo "Test:"
	@echo "  make check            run the quick tests: unit tests, 20 simulator seeds, three real nodes, the docs"
	@echo "  make test             run the suites that every change must pass, or those in SUITES='NAME ...'"
	@echo "  make lint             run the linters and type checkers ('make test' skips what has not changed)"
	@echo "  make models           model-check the protocols ('make test' skips what has not changed)"
	@echo "  make format           format the C files"
	@echo "  make docs             regenerate the references in docs/reference/, and the chart of docs/performance.md"
	@echo "  make screenshots      take new screenshots of the status page for the manual"
	@echo
	@echo "Longer tests:"
	@echo "  make test-long        run what a release must also pass: MSan, TSan, long seeds, planted bugs, lint, upgrades"
	@echo "  make sim              run SEEDS=$(SEEDS) simulations from seed FROM=$(FROM), or for a time with FOR=10m"
	@echo "  make fuzz             fuzz each target for FUZZ_SECONDS=$(FUZZ_SECONDS)"
	@echo "  make soak             run real nodes under random faults, then under all features at once, for SOAK_SECONDS=$(SOAK_SECONDS) each"
	@echo "  make acceptance       run the long tests on real nodes (over an hour), or those in RUNS='NAME ...'"
	@echo "  make differential     send COMMANDS=$(COMMANDS) generated commands to Redis and Gramme, and compare the replies"
	@echo "  make upgrading        build release 0.6.0 from git, and upgrade real clusters from it"
	@echo "  make models-large     model-check the larger scenarios (minutes)"
	@echo "  make namespaces       test network partitions and encryption in network namespaces (needs root)"
	@echo "  make archiving        restore 1 GB from an S3 service after a killed upload (needs root and SeaweedFS)"
	@echo "  make installing       install the package on four new machines; check that it builds reproducibly (needs root)"
	@echo "  make fresh-debian     try 'make run', 'make deb' and 'make test' on a new Debian SUITE=$(SUITE) (needs root)"
	@echo
	@echo "Measure:"
	@echo "  make bench            compare Gramme with redis-server; OPTIONS=--help lists the options"
	@echo "  make figures          measure most tables of docs/performance.md, and rewrite them (about 2.5 hours)"
	@echo "  make bench-large      compare with Redis and Kvrocks at up to ten million keys (hours); see OPTIONS=--help"
	@echo "  make bench-cache      compare the hit ratio of a cache with that of Redis, also with a node down"
	@echo "  make bench-regions    measure what a second region costs: local latency, lag and idle traffic"
	@echo "  make bench-start      measure how long a killed node takes to recover, beside a Redis replica"
	@echo "  make bench-idle       measure how 10,000 idle connections affect other clients"
	@echo "  make bench-gossip     measure the cost and speed of gossip for 4 to 500 nodes, in virtual time"
	@echo "  make bench-placement  compare the Dynamo paper's placement strategies, and redraw bench/placement.svg"
	@echo "  make flamegraph       write CPU flame graphs to build/flame/ (needs linux-perf)"

.DEFAULT_GOAL := build
.PHONY: screenshots build run shop shop-day install deb check test test-long fresh-debian bench bench-cache bench-large bench-regions figures flamegraph bench-idle bench-start bench-gossip bench-placement sim fuzz soak acceptance namespaces archiving installing upgrading differential docs format lint dependencies clean models models-large help
