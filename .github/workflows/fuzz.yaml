# Searches for faults of the parsers with coverage. The tests give the same targets only seeded inputs.
name: fuzz

on:
  schedule:
    - cron: "17 3 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  fuzz:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    container: rust:1.95-bookworm
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: Swatinem/rust-cache@v2
        with:
          workspaces: tests/fuzz -> ../../target/fuzz
      # The rest of the time is for the build.
      - run: cargo xtask fuzz 3600
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: failing-inputs
          path: target/fuzz/artifacts
