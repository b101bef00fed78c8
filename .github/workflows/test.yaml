name: test

on:
  push:
    branches: [main]
  pull_request:
  # The nightly run also has the tests that build images or take minutes.
  schedule:
    - cron: "47 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: test-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  # Shows that the first tier needs only Rust, a C compiler and make. The compiler is the rust-version of Cargo.toml.
  quick:
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 60
    container: rust:1.95-slim-bookworm
    steps:
      - uses: actions/checkout@v5
      - run: apt-get update && apt-get install --yes --no-install-recommends make
      - run: cargo xtask test

  # The other tests need Linux.
  macos:
    runs-on: macos-15
    timeout-minutes: 60
    env:
      RUSTUP_TOOLCHAIN: "1.95"
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 22
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal
      # Builds the UI and both programs with the first command of the README.
      - run: cargo xtask run --dev -version
        env:
          FLAMESTORE_REQUIRE_UI: "1"
      - run: .ci/smoke target/debug/flamestore target/debug/flamectl

  all:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    container:
      image: rust:1.95-bookworm
      # Tests mount file systems and start containers.
      options: --privileged --init
      # Podman cannot keep its overlay file systems on that of the container.
      volumes: [/tmp]
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: "1.26"
          cache-dependency-path: tests/**/go.sum
      - uses: actions/setup-node@v5
        with:
          node-version: 22
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: .ci/run
        if: github.event_name == 'push' || github.event_name == 'pull_request'
      - run: .ci/run full
        if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
