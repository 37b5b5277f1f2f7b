name: setup
description: Provides Node.js, npm and micromamba, from which .ci/install and the checks get all else.

runs:
  using: composite
  steps:
    - uses: actions/setup-node@v4
      with:
        node-version: 20
        cache: npm
    # Node.js 20 comes with npm 10, which cannot install Vite 8 as the specs of the examples do.
    - run: npm install --global npm@11
      shell: bash
    - uses: mamba-org/setup-micromamba@v2
      with:
        init-shell: none
