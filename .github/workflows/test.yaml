name: test

on:
  push:
    branches: [main]
  pull_request:
  # The nightly run is `.ci/run full`, and the upgrade from the previous release.
  schedule:
    - cron: "47 2 * * *"
  workflow_dispatch:
  # release.yaml calls this for a tag.
  workflow_call:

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
      - uses: Swatinem/rust-cache@v2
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
      - uses: Swatinem/rust-cache@v2
      # Builds the UI and both programs with the first command of the README.
      - run: cargo xtask run --dev -version
        env:
          FLAMESTORE_REQUIRE_UI: "1"
      - run: .ci/smoke target/debug/flamestore target/debug/flamectl

  all:
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    env:
      STEPS: ${{ github.ref_type != 'tag' && (github.event_name == 'push' || github.event_name == 'pull_request') && 'gate' || 'full' }}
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
          # The step `upgrade` builds the previous release.
          fetch-depth: 0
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
      - id: rust
        run: echo "version=$RUST_VERSION" >>"$GITHUB_OUTPUT"
      - uses: actions/cache@v4
        with:
          # The first folder has the tools and the compiled dependencies. `.ci/run` replaces what is outdated in it.
          path: |
            ~/.cache/flamestore
            ~/.m2/repository
            ~/.npm
            /usr/local/cargo/registry/cache
          key: ${{ env.STEPS }}-${{ steps.rust.outputs.version }}-${{ hashFiles('Cargo.*', '.cargo/*', '.ci/*', 'tests/requirements*.txt') }}
          restore-keys: ${{ env.STEPS }}-
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: .ci/run
        if: env.STEPS == 'gate'
      - run: .ci/run full
        if: env.STEPS == 'full'
      - run: .ci/run upgrade
        if: env.STEPS == 'full'
