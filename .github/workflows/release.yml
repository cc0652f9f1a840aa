name: Release

# Builds and signs the packages, and keeps them as artifacts of the run. It publishes nothing.
on:
  push:
    tags: ["v*"]
  workflow_dispatch:

permissions:
  contents: read

jobs:
  dist:
    strategy:
      fail-fast: false
      matrix:
        include:
          - { name: linux-x86_64, runner: ubuntu-24.04, image: "rust:1.100-bookworm" }
          - { name: linux-aarch64, runner: ubuntu-24.04-arm, image: "rust:1.100-bookworm" }
          - { name: darwin-arm64, runner: macos-15, image: "" }
    runs-on: ${{ matrix.runner }}
    container:
      image: ${{ matrix.image }}
      # The packages suite creates namespaces.
      options: --init --privileged
    timeout-minutes: 240
    permissions:
      contents: read
      # For the keyless signature.
      id-token: write
      attestations: write
    # No cache: a release is trained and built from its own sources.
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - if: runner.os == 'Linux'
        uses: ./.github/actions/prepare
      - if: runner.os == 'macOS'
        name: Install Rust, Python, Node.js and the GNU tools that the scripts use
        run: |
          rustup toolchain install 1.100 --profile minimal
          rustup default 1.100
          brew install bash coreutils flock gnu-tar node@26 "python@$(<.python-version)"
          printf '%s\n' "$(brew --prefix node@26)/bin" "$(brew --prefix "python@$(<.python-version)")/libexec/bin" >>"$GITHUB_PATH"
          printf '%s\n' "$(brew --prefix)"/opt/{coreutils,gnu-tar}/libexec/gnubin >>"$GITHUB_PATH"
          echo "LIBCLANG_PATH=$(xcode-select --print-path)/Toolchains/XcodeDefault.xctoolchain/usr/lib/libclang.dylib" >>"$GITHUB_ENV"
      - name: Check that the tag names the version
        if: github.ref_type == 'tag'
        run: test "$GITHUB_REF_NAME" = "v$(scripts/version.py)"
      - run: rustup component add llvm-tools && rustup target add wasm32-unknown-unknown
      - run: make dist
      - if: runner.os == 'Linux'
        run: tests/packages/check.sh target/packages-test target/dist
      - uses: actions/attest-build-provenance@977bb373ede98d70efdf65b84cb5f73e068dcc2a # v3.0.0
        with:
          subject-path: target/dist/*
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        with:
          name: assent-${{ matrix.name }}
          path: target/dist
          if-no-files-found: error
