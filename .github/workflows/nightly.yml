# Tests every promise each night, and runs the fault search with new seeds. It has never been run on GitHub.
name: nightly

on:
  schedule:
    - cron: '43 1 * * *'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  promises:
    uses: ./.github/workflows/promises.yml

  search:
    runs-on: ubuntu-latest
    timeout-minutes: 120
    strategy:
      fail-fast: false
      matrix:
        suite: [search, search-kinds]
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-node@v6
        with:
          node-version: 26
          cache: npm
      - run: npm ci
      - run: npm run test:long -- ${{ matrix.suite }} --seeds 200
