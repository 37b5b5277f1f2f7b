# Checks the package of a tag such as v0.7.0, and publishes it on npm with provenance.
# It needs a public repository, and the secret NPM_TOKEN or this workflow as npm's trusted publisher.
name: publish

on:
  push:
    tags: ['v[0-9]+.[0-9]+.[0-9]+']

permissions:
  contents: read

jobs:
  test:
    uses: ./.github/workflows/ci.yml

  release:
    uses: ./.github/workflows/release.yml

  # This job waits for no other, so that a wrong tag fails at once.
  pack:
    runs-on: ubuntu-latest
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: 24
      - run: node tools/release/stamp.js
      - run: npm ci
      - run: npm pack
      - uses: actions/upload-artifact@v4
        with:
          name: package
          path: rxraft-*.tgz
          if-no-files-found: error

  # Only this job may publish, and it runs no code of the project or its dependencies.
  publish:
    needs: [test, release, pack]
    runs-on: ubuntu-latest
    timeout-minutes: 10
    permissions:
      id-token: write
    steps:
      - uses: actions/setup-node@v4
        with:
          node-version: 24
      - uses: actions/download-artifact@v4
        with:
          name: package
      - run: |
          registry=$(npm config get registry)
          [ -z "$NPM_TOKEN" ] || npm config set "${registry#*:}:_authToken" "$NPM_TOKEN"
          npm publish ./rxraft-*.tgz --provenance --access public
        env:
          NPM_TOKEN: ${{ secrets.NPM_TOKEN }}
