name: CI

on:
  push:
    branches: [main]
  pull_request:
  # A release runs the same checks and publishes the archives.
  workflow_call:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

# A new compiler brings new lints.
env:
  RUSTUP_TOOLCHAIN: 1.100.1
  CARGO_INCREMENTAL: "0"

defaults:
  run:
    shell: bash

jobs:
  checks:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/setup-go@b7ad1dad31e06c5925ef5d2fc7ad053ef454303e # v7.0.0
        with:
          go-version: "1.27.5"
          cache-dependency-path: "**/go.sum"
      - uses: actions/setup-node@820762786026740c76f36085b0efc47a31fe5020 # v7.0.0
        with:
          node-version: "26"
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal --component clippy,rustfmt
      - uses: Swatinem/rust-cache@6323deb102c322ba6fcbdcafc7e3dddab59af2b6 # v2.9.2
      # The path of each tool has its version, so make builds only those that an older cache lacks.
      - uses: actions/cache@27d5ce7f107fe9357f9df03efb73ab90386fccae # v5.0.5
        with:
          path: .cache
          key: checks-tools-${{ hashFiles('Makefile', 'make/**', 'tests/controlplane/**') }}
          restore-keys: checks-tools-
      # The builds take about as much disk as a runner guarantees, 14 GB.
      - run: sudo rm -rf /usr/local/lib/android /usr/share/dotnet
      # Some tests imitate a pod in a user namespace, which Ubuntu denies to other users than root.
      - run: sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0
      - run: .ci/run
        env:
          # The runner's chromedriver matches its Chrome, not its Chromium.
          CHROME_BIN: google-chrome

  image:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - run: make image TAG=ci
      - run: docker run --rm zonewise:ci demo --once

  audit:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal
      - uses: actions/cache@27d5ce7f107fe9357f9df03efb73ab90386fccae # v5.0.5
        with:
          path: .cache
          key: audit-tools-${{ hashFiles('Makefile', 'make/**') }}
          restore-keys: audit-tools-
      - run: make audit

  msrv:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - name: Build with the oldest supported Rust
        run: |
          version=$(sed -n 's/^rust-version = "\(.*\)"/\1/p' Cargo.toml)
          rustup run --install "$version.0" cargo build --locked

  # One file serves all archives, because the script needs a newer bash than macOS has.
  licenses:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal
      - run: .ci/crates target --target={x86_64,aarch64}-{unknown-linux-gnu,apple-darwin} --target=x86_64-pc-windows-msvc
      - uses: actions/upload-artifact@043fb46d1a93c77aae656e7c1c64a875d1fc6a0a # v7.0.1
        with:
          name: licenses
          path: target/THIRD-PARTY-LICENSES
          if-no-files-found: error
          retention-days: 7

  # A release publishes these archives, so they are built without a cache.
  cli:
    name: cli (${{ matrix.platform }})
    needs: licenses
    strategy:
      fail-fast: false
      matrix:
        include:
          # The runner's own glibc would keep the binary from starting on older distributions.
          - {platform: linux-amd64, runner: ubuntu-24.04, container: "rust:1.100.1-bookworm"}
          - {platform: linux-arm64, runner: ubuntu-24.04-arm, container: "rust:1.100.1-bookworm"}
          - {platform: darwin-amd64, runner: macos-15-intel}
          - {platform: darwin-arm64, runner: macos-15}
          - {platform: windows-amd64, runner: windows-2025, suffix: .exe}
    runs-on: ${{ matrix.runner }}
    container: ${{ matrix.container }}
    timeout-minutes: 45
    env:
      BINARY: zonewise${{ matrix.suffix }}
      ARCHIVE: zonewise-${{ matrix.platform }}.tar.gz
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal
      - run: cargo build --profile dist --locked --bin zonewise
        env:
          # In a container, git refuses the checkout because another user owns it.
          COMMIT_OF_ZONEWISE: ${{ github.sha }}
          # Only the messages of a release link to an address.
          ADDRESS_OF_ZONEWISE: ${{ github.ref_type == 'tag' && format('{0}/{1}/blob/{2}', github.server_url, github.repository, github.ref_name) || '' }}
      - run: target/dist/"$BINARY" explain -A -f examples/cluster.yaml
      - name: Check that the binary runs with glibc 2.35
        if: runner.os == 'Linux'
        run: |
          needed=$(objdump -T target/dist/zonewise | grep -oE 'GLIBC_[0-9.]+' | sort -V | tail -n 1)
          echo "The binary needs $needed"
          printf '%s\n' "$needed" GLIBC_2.35 | sort -CV
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with:
          name: licenses
      - run: tar -czf "$ARCHIVE" LICENSE THIRD-PARTY-LICENSES -C target/dist "$BINARY"
      - uses: actions/upload-artifact@043fb46d1a93c77aae656e7c1c64a875d1fc6a0a # v7.0.1
        with:
          name: cli-${{ matrix.platform }}
          path: ${{ env.ARCHIVE }}
          if-no-files-found: error
          retention-days: 7
