# Runs the linters, and tests every promise of the README on real parts, or runs one suite instead. It has never been run on GitHub.
name: promises

on:
  workflow_call:
    inputs:
      suite:
        description: A suite of test/env/tests.tsv to run instead
        type: string
        default: ''
  workflow_dispatch:

permissions:
  contents: read

jobs:
  promises:
    runs-on: ubuntu-latest
    timeout-minutes: 240
    # Real engines need Debian's packages, root and nesting. They keep their data in /tmp, which must not be an overlay file system.
    container:
      image: node:26-bookworm
      options: --privileged --cgroupns host --init
      volumes:
        - /tmp
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0 # upgrade tests build earlier releases
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: mamba-org/setup-micromamba@v2 # for MySQL, Go and Docker 29's client
      - run: test/env/setup
      - run: npm ci
      - if: ${{ !inputs.suite }}
        run: npm run test:promises
      - if: ${{ inputs.suite }}
        run: npm run test:long -- "$SUITE"
        env:
          SUITE: ${{ inputs.suite }}
