name: ci

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

# A push cancels the run of its pull request, but never that of an earlier commit on main.
concurrency:
  group: ${{ github.workflow }}-${{ github.event.pull_request.number || github.sha }}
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
      - run: npm test
      # The workflow `release` runs this on Node 20.
      - if: matrix.os == 'ubuntu' && matrix.node != 20
        run: npx vitest run spec/e2e/runtimes spec/release/runtimes spec/e2e/threads

  # For a tag, the workflow `release` runs both stages.
  stage1:
    if: github.ref_type != 'tag'
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
      - uses: ./.github/actions/setup
      - run: bash .ci/run

  stage2:
    if: github.ref == 'refs/heads/main'
    runs-on: ubuntu-latest
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
      - uses: ./.github/actions/setup
      - run: bash .ci/stage2
