# The front door. `make help` lists what there is; every target works from a clean clone.

SHELL := /bin/bash
.SHELLFLAGS := -euo pipefail -c
.DEFAULT_GOAL := help
.PHONY: help setup build programs release dist packages verifier-page image docs demo check test test-all test-programs test-s3 test-keys test-siem chaos kube-test
.PHONY: compat up down lint style clippy bench bench-hook bench-kernel bench-windows

# A toolchain that rustup installed a moment ago is found without a new shell.
export PATH := $(PATH):$(HOME)/.cargo/bin
export CARGO_TARGET_DIR ?= $(CURDIR)/target

BIN := $(CARGO_TARGET_DIR)/debug
RELEASE := $(CARGO_TARGET_DIR)/release
# Cargo locks its directory, so a separate one lets clippy run during a build or test.
LINT_DIRECTORY := --target-dir "$(CARGO_TARGET_DIR)/clippy"
STEP := scripts/step.sh

# `assent-verify replay` and `what-if`, which the short audit build of the verifier leaves out (cargo build -p assent-verifier --no-default-features).
FEATURES := --features assent-verifier/replay
PROGRAMS := -p assent-node -p assent-client -p assent-verifier
# Cargo unifies features over the selected packages, whichever binaries it builds. `demo` and `programs` select the same packages, so the
# second recompiles nothing. Both skip jemalloc, which takes a minute to compile; `release` has it. Incremental data and line tables
# only help those who change the code, and `build` has them.
DEBUG_PACKAGES := $(PROGRAMS) -p assent-gateway -p assent-console -p assent-fleet-demo $(FEATURES) \
	--no-default-features --features assent-client/policy,assent-verifier/timestamps \
	--config profile.dev.incremental=false --config profile.dev.debug=false
DEMO := $(DEBUG_PACKAGES) --bin assentd --bin assent --bin assent-verify --bin assent-fleet-demo
# What `make bench` measures beside; a folder with the programs of another build may be among them.
BESIDE := etcd,postgres
# `make check` tests the crates that differ from this commit.
BASE ?= $(shell git merge-base HEAD '@{upstream}' 2>/dev/null || git merge-base HEAD main 2>/dev/null || echo HEAD)
# How many lines of tests/slow.sh run concurrently.
JOBS ?= 1
# The tests compare their kernel with one of this profile. `make dist` compares with the shipped build.
export ASSENT_KERNEL_PROFILE ?= quick-release

help: ## List the targets
	@awk -F ':.*## ' '/^[a-z0-9-]+:.*## / { printf "  make %-12s %s\n", $$1, $$2 }' Makefile

setup: ## Check what a build needs; install what is missing when allowed
	@scripts/setup.sh

build: setup ## Build all programs
	@$(STEP) "build" cargo build --workspace --bins $(FEATURES)

programs: setup ## Build assentd, assent, assent-verify, assent-gateway and assent-console
	@$(STEP) "build" cargo build --bins $(DEBUG_PACKAGES)

release: setup ## Build optimized programs for this machine
	@ASSENT_COMMIT=$$(git describe --always --dirty --abbrev=8 --exclude='*' || echo unknown) \
		$(STEP) "release" cargo build --release --bins $(PROGRAMS) -p assent-gateway -p assent-console $(FEATURES)

dist: setup ## Build a release's packages, in target/dist; needs micromamba, npm and Python's pip
	@scripts/dist/build.sh "$(CARGO_TARGET_DIR)/dist-build"
	@$(STEP) "packages" scripts/packages.sh "$(CARGO_TARGET_DIR)/dist" "$(CARGO_TARGET_DIR)/dist-build/bin"

packages: release ## Package the programs of `make release`, in target/packages
	@$(STEP) "packages" scripts/packages.sh "$(CARGO_TARGET_DIR)/packages" "$(RELEASE)"

verifier-page: ## Build the verifier for a browser, target/packages/assent-verify.html
	@$(STEP) "verifier page" verifier/browser/build.sh "$(CARGO_TARGET_DIR)/packages"

image: release ## Make a container image, in target/assent.tar; needs no container engine
	@$(STEP) "image" scripts/image.py "$(CARGO_TARGET_DIR)/assent.tar" "$(RELEASE)"

docs: ## Build the manual as a searchable site, in target/docs/site
	@$(STEP) "docs" scripts/site/build.sh "$(CARGO_TARGET_DIR)/docs"

demo: setup ## A three-node cluster decides the example fleets' calls, seals them, and has them verified
	@$(STEP) "build" cargo build $(DEMO)
	@$(STEP) "demo" "$(BIN)/assent-fleet-demo"

test-programs:
	@scripts/setup.sh --test
	@$(STEP) "build the tests" cargo test --workspace $(FEATURES) --no-run

check: style clippy test-programs ## Run the linters, check generated files, and test the crates that differ from BASE
	@python3 sdk/python/generate.py --check && python3 examples/fleet/generate.py --check
	@filter=$$(scripts/changed-tests.py "$(BASE)"); $(STEP) "tests" tests/quick.sh rust --status-level fail --filterset "$$filter"

test: test-programs ## Run CI's test suites, or those in SUITES
	@scripts/suites.py tests/quick.sh $(SUITES) --logs "$(CARGO_TARGET_DIR)/logs/test" --jobs 3 --timeout-minutes 80

test-all: test-programs ## Run the suites that CI does not, or those in SUITES; see tests/slow.sh --list
	@scripts/suites.py tests/slow.sh $(SUITES) --logs "$(CARGO_TARGET_DIR)/logs/test-all" --jobs $(JOBS)

test-s3: test-programs ## Anchor and back up to MinIO, Ceph and others on this machine
	@$(STEP) "storage" tests/slow.sh storage

test-keys: test-programs ## Run a cluster with its keys in real Vault and SoftHSM, and rotate the storage key
	@$(STEP) "keys" tests/slow.sh keys

test-siem: test-programs ## Check the SIEM feed against OCSF's schema and an OpenTelemetry Collector
	@$(STEP) "SIEM feed" tests/slow.sh siem

chaos: test-programs ## Run 60 seeds of random faults and 30 of the lifecycle nemesis against real clusters
	@$(STEP) "nemesis" tests/slow.sh chaos
	@ASSENT_SEEDS="$${ASSENT_SEEDS:-30}" $(STEP) "lifecycle nemesis" tests/quick.sh lifecycle

kube-test: setup ## Run the chart on a real Kubernetes on this machine; needs root
	@$(STEP) "Kubernetes" tests/slow.sh kubernetes

compat: test-programs ## Compare the APIs, flags and vectors with the last release
	@$(STEP) "compatibility" tests/slow.sh compat

up: setup ## Start a local three-node cluster with the web console, and leave it running
	@$(STEP) "build" cargo build $(DEMO) --bin assent-console
	@"$(BIN)/assent-fleet-demo" up --console

down: ## Stop everything that `make up` started
	@test -x "$(BIN)/assent-fleet-demo" || { echo "nothing was built here, so nothing runs from here; see make up"; exit 1; }
	@"$(BIN)/assent-fleet-demo" down

lint: style clippy ## Run CI's linters and repository checks, and check the demo's feature set
	@# With the whole workspace a program finds features that only other crates ask for.
	@$(STEP) "the demo's programs by themselves" cargo check $(LINT_DIRECTORY) $(DEMO) --bin assent-console

style:
	@scripts/setup.sh --lint
	@$(STEP) "formatting" cargo fmt --all -- --check
	@$(STEP) "style" cargo xtask tidy
	@$(STEP) "dependency rules" cargo xtask deps
	@$(STEP) "ruff, shellcheck and cargo-deny" scripts/lint.sh "$(CARGO_TARGET_DIR)/lint"

clippy:
	@$(STEP) "clippy" cargo clippy $(LINT_DIRECTORY) --workspace --all-targets $(FEATURES) -- -D warnings

bench: bench-kernel ## Run all benches: the pure crates, a node while a bundle is activated, three nodes beside etcd and PostgreSQL
	@scripts/setup.sh --bench
	@$(STEP) "release" cargo build --release --workspace $(FEATURES) --bin assentd --bin assent --bin assent-verify --bin assent-gateway --bin assent-load
	@$(STEP) "a node under load" "$(RELEASE)/assent-load" --activation --clients 8 --seconds 4
	@$(STEP) "beside etcd and PostgreSQL" "$(RELEASE)/assent-load" --beside $(BESIDE)
	@$(STEP) "a lone client beside them" "$(RELEASE)/assent-load" --lone --beside $(BESIDE)
	@$(STEP) "the governed call" "$(RELEASE)/assent-load" --governed --beside $(BESIDE)
	@echo "Criterion keeps its results in $(CARGO_TARGET_DIR)/criterion; figures worth keeping go to docs/performance.md."
	@echo 'Three nodes under load: "$(RELEASE)/assent-load" --help'

bench-kernel: setup ## Run the benches of the pure crates, optimised; each pins itself to one core
	@$(STEP) "benches" cargo bench -p assent-benches --no-default-features --benches -- --warm-up-time 1 --measurement-time 2

bench-hook: setup ## Measure what a coding agent's hook adds to each tool call, with a local node
	@$(STEP) "release" cargo build --release --workspace $(FEATURES) --bin assentd --bin assent
	@$(STEP) "the hook" benches/hook.py "$(RELEASE)"

bench-windows: setup ## Measure memory, disk, start and join time of a pruning node over ten hot windows, with MinIO
	@$(STEP) "release" cargo build --release --workspace $(FEATURES) --bin assentd --bin assent --bin assent-verify --bin assent-windows
	@$(STEP) "ten windows" tests/s3/check.sh "$(CARGO_TARGET_DIR)/s3" "$(RELEASE)" bench_windows
