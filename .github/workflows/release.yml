# Runs each check of `npm run check:release` as a job: for a tag, and every week with new seeds.
name: release

on:
  workflow_call:
  workflow_dispatch:
  schedule:
    - cron: '17 3 * * 1'

permissions:
  contents: read

jobs:
  list:
    runs-on: ubuntu-latest
    timeout-minutes: 10
    outputs:
      checks: ${{ steps.names.outputs.checks }}
    steps:
      - uses: actions/checkout@v4
      - uses: ./.github/actions/setup
      - run: npm ci --ignore-scripts
      - id: names
        run: |
          checks=$(npm run --silent check:release -- --names)
          echo "checks=$checks" >> "$GITHUB_OUTPUT"

  check:
    name: ${{ matrix.check }}
    needs: list
    runs-on: ubuntu-latest
    timeout-minutes: 350
    strategy:
      fail-fast: false
      matrix:
        check: ${{ fromJSON(needs.list.outputs.checks) }}
    steps:
      # With its whole history: specs build earlier releases from it.
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
      - uses: ./.github/actions/setup
      - run: bash .ci/install
      - run: npm ci --ignore-scripts
      # A release must not rest on what a commit says of itself.
      - run: rm -f .ci/release-record
      - run: npm run check:release -- "$CHECK" ${SEED:+--seed "$SEED"}
        env:
          CHECK: ${{ matrix.check }}
          # A tag has the same seeds here as on the maintainer's machine.
          SEED: ${{ github.ref_type != 'tag' && format('3{0}000', github.run_number) || '' }}
      - if: always()
        run: cat data/release/*.log
