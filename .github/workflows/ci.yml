name: ci

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  test:
    name: ${{ matrix.os }}, Node ${{ matrix.node }}
    runs-on: ${{ matrix.os }}-latest
    timeout-minutes: 15
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu, macos, windows]
        node: [20, 22, 24]
    steps:
      # The tree is formatted with line feeds, on Windows too.
      - run: git config --global core.autocrlf input
      # With its whole history: specs build the first release from it.
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
      - uses: actions/setup-node@v4
        with:
          node-version: ${{ matrix.node }}
          cache: npm
      - run: npm install
      - if: matrix.os == 'ubuntu' && matrix.node == 22
        run: npm run check
      - run: npm test
      # The job `release` runs this on Node 20.
      - if: matrix.os == 'ubuntu' && matrix.node != 20
        run: npx vitest run spec/e2e/runtimes spec/release/runtimes spec/e2e/threads

  slow:
    name: slow tests, part ${{ matrix.shard }} of 3
    runs-on: ubuntu-latest
    timeout-minutes: 30
    strategy:
      fail-fast: false
      matrix:
        shard: [1, 2, 3]
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
      - uses: actions/setup-node@v4
        with:
          node-version: 20
          cache: npm
      - run: npm install
      - run: command -v nginx || (sudo apt-get update && sudo apt-get install --yes --no-install-recommends nginx)
      - run: npm run test:slow -- --shard ${{ matrix.shard }}/3
      - if: matrix.shard == 1
        run: npm run sim -- --protocol --seeds 100 && npm run sim -- --seeds 10

  drivers:
    name: the three SQLite drivers
    runs-on: ubuntu-latest
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
      - uses: actions/setup-node@v4
        with:
          node-version: 24
          cache: npm
      - run: npm install
      - run: npm run test:drivers

  release:
    name: every tier
    runs-on: ubuntu-latest
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
      - uses: actions/setup-node@v4
        with:
          node-version: 20
          cache: npm
      # Node.js for Windows comes from conda-forge, and runs under wine. Metrics and alerts need promtool.
      - run: sudo apt-get update && sudo apt-get install --yes --no-install-recommends wine wine64 prometheus nginx
      - uses: mamba-org/setup-micromamba@v2
      - run: npm install
      - run: npm run test:release
