# The front door. `make help` lists what there is; every target works from a clean clone.

SHELL := /bin/bash
.SHELLFLAGS := -euo pipefail -c
.DEFAULT_GOAL := help
.PHONY: help setup build programs release packages image demo test test-kernel test-programs test-s3 test-keys test-siem chaos kube-test up down lint bench bench-kernel bench-windows

# A toolchain that rustup installed a moment ago is found without a new shell.
export PATH := $(PATH):$(HOME)/.cargo/bin
export CARGO_TARGET_DIR ?= $(CURDIR)/target

BIN := $(CARGO_TARGET_DIR)/debug
RELEASE := $(CARGO_TARGET_DIR)/release
# The checks in Python pin the same tools, and install them once.
PYTHON_TOOLS := $(CARGO_TARGET_DIR)/python
STEP := scripts/step.sh

# `assent-verify replay` and `what-if`, which the short audit build of the verifier leaves out (cargo build -p assent-verifier --no-default-features).
FEATURES := --features assent-verifier/replay
PROGRAMS := -p assent-node -p assent-client -p assent-verifier
# Cargo unifies features over the selected packages, whichever binaries it builds. `demo` and `programs` select the same packages, so the
# second recompiles nothing. Both skip jemalloc, which takes a minute to compile; `release` has it.
DEBUG_PACKAGES := $(PROGRAMS) -p assent-gateway -p assent-console -p assent-fleet-demo $(FEATURES) \
	--no-default-features --features assent-client/policy,assent-verifier/timestamps
DEMO := $(DEBUG_PACKAGES) --bin assentd --bin assent --bin assent-verify --bin assent-fleet-demo
# What `make bench` measures beside; a folder with the programs of another build may be among them.
BESIDE := etcd,postgres
# The tests compare their kernel with one of this profile. Before a release, give `release`.
export ASSENT_KERNEL_PROFILE ?= quick-release

help: ## List the targets
	@awk -F ':.*## ' '/^[a-z0-9-]+:.*## / { printf "  make %-12s %s\n", $$1, $$2 }' Makefile

setup: ## Check what a build needs; install what is missing when allowed
	@scripts/setup.sh

build: setup ## Build all programs
	@$(STEP) "build" cargo build --workspace --bins $(FEATURES)

programs: setup ## Build assentd, assent, assent-verify, assent-gateway and assent-console
	@$(STEP) "build" cargo build --bins $(DEBUG_PACKAGES)

release: setup ## Build the programs as they are shipped and measured
	@$(STEP) "release" cargo build --release --bins $(PROGRAMS) -p assent-gateway -p assent-console $(FEATURES)

packages: release ## Make the packages that users install, in target/packages
	@$(STEP) "packages" scripts/packages.sh "$(CARGO_TARGET_DIR)/packages" "$(RELEASE)"

image: release ## Make a container image, in target/assent.tar; needs no container engine
	@$(STEP) "image" scripts/image.py "$(CARGO_TARGET_DIR)/assent.tar" "$(RELEASE)"

demo: setup ## A three-node cluster decides the example fleets' calls, seals them, and has them verified
	@$(STEP) "build" cargo build $(DEMO)
	@$(STEP) "demo" "$(BIN)/assent-fleet-demo"

# The first compiles on one core for most of its time.
test-kernel:
	@$(STEP) "an optimised kernel, which the tests compare with theirs" cargo build --profile "$(ASSENT_KERNEL_PROFILE)" -p assent-kernel --bin apply

test-programs:
	@$(STEP) "Rust tests: build" cargo test --workspace $(FEATURES) --no-run

test: ## Run all tests
	@scripts/setup.sh --test
	@$(MAKE) --no-print-directory --jobs=2 test-kernel test-programs
	@$(STEP) "Rust tests" cargo test --workspace $(FEATURES) --no-fail-fast
	@$(STEP) "example: the workload is what its generator makes" python3 examples/fleet/generate.py --check
	@$(STEP) "example: a second evaluator agrees" python3 examples/fleet/check.py
	@$(STEP) "example: tests of its tools" python3 examples/fleet/test_fleet.py
	@$(STEP) "Python library" sdk/python/check.sh "$(PYTHON_TOOLS)" "$(BIN)"
	@$(STEP) "the manual's commands" tests/manual/check.sh "$(PYTHON_TOOLS)" "$(BIN)"
	@$(STEP) "TypeScript library" sdk/typescript/check.sh "$(CARGO_TARGET_DIR)/sdk/typescript" "$(BIN)"
	@$(STEP) "the console in a browser" console/browser-tests/check.sh "$(PYTHON_TOOLS)" "$(BIN)"
	@$(STEP) "example: a second verifier agrees" examples/verifier/check.sh "$(PYTHON_TOOLS)" "$(BIN)"
	@$(STEP) "Helm chart, alerts and dashboards" deploy/helm/check.sh "$(PYTHON_TOOLS)" "$(BIN)"
	@$(STEP) "storage, timestamps and witnesses" tests/s3/check.sh "$(CARGO_TARGET_DIR)/s3" "$(BIN)" --quick
	@$(STEP) "wrapped keys and key rotation" tests/keys/check.sh "$(CARGO_TARGET_DIR)/s3" "$(BIN)" --quick

test-s3: setup test-programs ## Anchor and back up to MinIO, Ceph and others on this machine, which it installs; needs minio or Go
	@$(STEP) "real storage" tests/s3/check.sh "$(CARGO_TARGET_DIR)/s3" "$(BIN)"

test-keys: setup test-programs ## Run a cluster with its keys in real Vault and SoftHSM, and rotate the storage key; needs micromamba or vault
	@$(STEP) "Vault and SoftHSM" tests/keys/check.sh "$(CARGO_TARGET_DIR)/s3" "$(BIN)"

test-siem: setup test-programs ## Check the SIEM feed against OCSF's schema and an OpenTelemetry Collector; needs Go
	@ASSENT_FEED_SAMPLES="$(CARGO_TARGET_DIR)/feed-samples.jsonl" $(STEP) "sample events" cargo test --workspace $(FEATURES) --bin assent feed::
	@$(STEP) "schema and collector" tests/siem/check.sh "$(CARGO_TARGET_DIR)/siem" "$(BIN)" "$(CARGO_TARGET_DIR)/feed-samples.jsonl"

chaos: setup test-programs ## Run 60 seeds of random faults against real clusters, and print totals
	@ASSENT_SEEDS="$${ASSENT_SEEDS:-60}" $(STEP) "nemesis" cargo test --workspace $(FEATURES) --test it nemesis:: -- --nocapture

kube-test: image ## Run the chart on a real Kubernetes on this machine; needs root
	@$(STEP) "workload identity" tests/kubernetes/identity.py "$(CARGO_TARGET_DIR)/kube-identity" "$(RELEASE)"
	@$(STEP) "the first image" tests/kubernetes/first.sh "$(CARGO_TARGET_DIR)/first-image"
	@$(STEP) "Kubernetes" tests/kubernetes/test.py "$(CARGO_TARGET_DIR)/kube" "$(CARGO_TARGET_DIR)/assent.tar" "$(RELEASE)" \
		"$(CARGO_TARGET_DIR)/first-image/first.tar" "$(CARGO_TARGET_DIR)/first-image/target/debug"

up: setup ## Start a local three-node cluster with the web console, and leave it running
	@$(STEP) "build" cargo build $(DEMO) --bin assent-console
	@"$(BIN)/assent-fleet-demo" up --console

down: ## Stop everything that `make up` started
	@test -x "$(BIN)/assent-fleet-demo" || { echo "nothing was built here, so nothing runs from here; see make up"; exit 1; }
	@"$(BIN)/assent-fleet-demo" down

lint: ## Run CI's linters and repository checks, and check the demo's feature set
	@scripts/setup.sh --lint
	@cargo fmt --all -- --check
	@$(STEP) "clippy" cargo clippy --workspace --all-targets $(FEATURES) -- -D warnings
	@# With the whole workspace a program finds features that only other crates ask for.
	@$(STEP) "the demo's programs by themselves" cargo check $(DEMO) --bin assent-console
	@cargo xtask tidy
	@cargo xtask walls
	@$(STEP) "ruff, shellcheck and cargo-deny" scripts/lint.sh "$(CARGO_TARGET_DIR)/lint"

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

bench-windows: setup ## Measure memory, disk, start and join time of a pruning node over ten hot windows, with MinIO
	@$(STEP) "release" cargo build --release --workspace $(FEATURES) --bin assentd --bin assent --bin assent-verify --bin assent-windows
	@$(STEP) "ten windows" tests/s3/check.sh "$(CARGO_TARGET_DIR)/s3" "$(RELEASE)" bench_windows
