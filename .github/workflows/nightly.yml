name: Nightly

on:
  schedule:
    - cron: "23 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  # Finds new advisories, and changes in the packages that the tests install.
  ci:
    uses: ./.github/workflows/ci.yml

  long:
    name: ${{ matrix.command }}
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    strategy:
      fail-fast: false
      matrix:
        command: [.ci/run manual, npm run bench -- goals, npm run test:shuffled]
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - run: .github/scripts/in-debian sh -c "$COMMAND"
        env:
          COMMAND: ${{ matrix.command }}

  real-images:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      # The tests pull the other images themselves, but only if Debian's is present (test/platform/images/stand-ins.ts).
      - name: Pull Debian, and the images that are not on Docker's default registry
        env:
          EXTRA_IMAGES: ${{ vars.EXTRA_IMAGES }}
        run: echo "debian:trixie-slim $EXTRA_IMAGES" | xargs -n 1 docker pull --quiet
      - run: npm run test:compatibility -- images/
      - name: Name the images that were replaced by stand-ins
        if: ${{ !cancelled() }}
        run: |
          docker image ls --format '{{.Repository}}:{{.Tag}}' |
            sed -n 's|^paws-stand-in/\(.*\)|::warning::\1 could not be pulled and was not tested; add it to EXTRA_IMAGES|p'
          # Fail if even the official image could not be pulled.
          docker image inspect --format '{{.Id}}' postgres:17

  arm64:
    runs-on: ubuntu-24.04-arm
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - run: npm test

  # macOS runners have no container engine, so paws-top watches a server by its address.
  macos:
    runs-on: macos-latest
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - run: npm pack
      - run: .github/scripts/check-package paws-top-*.tgz
      - run: brew install redis
      - name: Watch a Redis server, and measure a pause
        run: |
          redis-server --bind 127.0.0.1 --dir "$RUNNER_TEMP" --daemonize yes
          node dist/cli.js status redis://127.0.0.1:6379 --wait
          node dist/cli.js measure redis://127.0.0.1:6379 -- redis-cli client pause 2000

  action:
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - uses: ./.github/actions/drill
        id: drill
        with:
          up: full
      - uses: actions/upload-artifact@v6
        if: ${{ !cancelled() && steps.drill.outputs.reports != '' }}
        with:
          name: scorecard-${{ matrix.runner }}
          path: ${{ steps.drill.outputs.reports }}
