# Checks every pull request with the linters, the unit tests and one scenario on real engines. It has never been run on GitHub.
name: check

on:
  pull_request:
  push:
    branches: [main]

permissions:
  contents: read

jobs:
  check:
    runs-on: ubuntu-latest
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-node@v6
        with:
          node-version: 26
          cache: npm
      - run: npm ci
      - run: npm run check
      - run: npx vitest run --project heavy

  real:
    runs-on: ubuntu-latest
    timeout-minutes: 20
    # Real engines need Debian's packages, root and nesting. They keep their data in /tmp, which must not be an overlay file system.
    container:
      image: node:26-bookworm
      options: --privileged --cgroupns host --init
      volumes:
        - /tmp
    steps:
      - uses: actions/checkout@v6
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: test/env/setup
      - run: npm ci
      - run: npm run build
      - run: npx vitest run --project real test/real/life.test.ts
