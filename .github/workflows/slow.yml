name: Slow suites

on:
  schedule:
    - cron: "17 2 * * 6"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  list:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      lines: ${{ steps.list.outputs.lines }}
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - id: list
        shell: bash
        run: tests/slow.sh --list | jq --raw-input --null-input --raw-output '"lines=\([inputs])"' >>"$GITHUB_OUTPUT"

  # No cache: these jobs also test the installers, and their build products would evict CI's.
  suites:
    needs: list
    strategy:
      fail-fast: false
      matrix:
        suites: ${{ fromJSON(needs.list.outputs.lines) }}
    runs-on: ubuntu-24.04
    container:
      image: rust:1.100-bookworm
      # Some suites mount file systems and create namespaces.
      options: --init --shm-size 1g --privileged
    timeout-minutes: 350
    env:
      SUITES: ${{ matrix.suites }}
      # Both save disk space.
      CARGO_INCREMENTAL: "0"
      CARGO_PROFILE_DEV_DEBUG: "false"
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          # Several suites build earlier releases from the history.
          fetch-depth: 0
          persist-credentials: false
      - uses: ./.github/actions/prepare
      - run: scripts/setup.sh --lint && make test-all
      - if: failure()
        uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        with:
          name: logs-${{ strategy.job-index }}
          path: target/logs
          retention-days: 14
