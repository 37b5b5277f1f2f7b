# Checks that the tests still catch every mutant, and tries seeds that no earlier run has tried.
name: weekly

on:
  schedule:
    - cron: '17 3 * * 1'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  search:
    runs-on: ubuntu-latest
    timeout-minutes: 180
    strategy:
      fail-fast: false
      matrix:
        command:
          - npm run mutants
          - npm run sim -- --seeds 1000 --from "$SEED_OF_RUN"
          - npm run sim -- --protocol --seeds 1000 --from "$SEED_OF_RUN"
          - npm run sim -- --application --seeds 1000 --from "$SEED_OF_RUN"
          - npm run sim:replicas -- --seeds 200 --from "$SEED_OF_RUN"
          - SEED="$SEED_OF_RUN" npm test
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
      - uses: actions/setup-node@v4
        with:
          node-version: 24
          cache: npm
      - run: npm ci
      - run: ${{ matrix.command }}
        env:
          SEED_OF_RUN: 300${{ github.run_number }}000
