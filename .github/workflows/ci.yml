name: CI

on:
  pull_request:
  push:
    branches: [main]
  workflow_call:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  # test/README.md describes the suites.
  test:
    name: .ci/run ${{ matrix.suite }}
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        suite:
          - gate
          - advice
          - applications
          - bad-days
          - commands
          - current-docker
          - diagnosis
          - docker
          - drills
          - faulty-engine
          - included-stack
          - kubernetes
          - monitoring
          - package
          - podman
          - remote
          - screen
          - swarm
          - systems
          - trust
          - versions
          - witness
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
          # test/stack/upgrade.compat.test.ts starts the stack of an earlier commit.
          fetch-depth: 0
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - run: .github/scripts/in-debian .ci/run "$SUITE"
        env:
          SUITE: ${{ matrix.suite }}

  package:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - run: npm pack
      - run: .github/scripts/check-package paws-top-*.tgz
      # package.json lists the bundled libraries as devDependencies, among tools that no user gets.
      - name: Audit the bundle
        run: npm audit --prefix dist/audit --audit-level moderate
