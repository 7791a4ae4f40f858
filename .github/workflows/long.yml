# Runs the suites of test/env/tests.tsv once a week, each on a runner of its own. The suite cloudformation tests only the AWS
# emulator, and runs when that changes instead. It has never been run on GitHub.
name: long

on:
  schedule:
    - cron: '17 2 * * 6'
  push:
    branches: [main]
    paths: [src/local-aws/**, src/cli/cloudformation/**, manifests/instances/**, manifests/templates/**]
  workflow_dispatch:

permissions:
  contents: read

jobs:
  list:
    runs-on: ubuntu-latest
    outputs:
      suites: ${{ steps.list.outputs.suites }}
    steps:
      - uses: actions/checkout@v6
      - id: list
        run: |
          case $GITHUB_EVENT_NAME in
            push) filter='["cloudformation"]' ;;
            schedule) filter='. - ["cloudformation"]' ;;
            *) filter=. ;;
          esac
          echo "suites=$(tail -n +2 test/env/tests.tsv | cut -f 4 | jq -cnR "[inputs] | unique - [\"-\"] | $filter")" >>"$GITHUB_OUTPUT"

  suite:
    needs: list
    runs-on: ubuntu-latest
    timeout-minutes: 360
    strategy:
      fail-fast: false
      matrix:
        suite: ${{ fromJSON(needs.list.outputs.suites) }}
    # The suites need Debian's packages, root and nested engines. The engines keep their data in /tmp, which must not be an overlay file system.
    container:
      image: node:26-bookworm
      options: --privileged --cgroupns host --init
      volumes:
        - /tmp
    env:
      SUITE: ${{ matrix.suite }}
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0 # upgrade tests build earlier releases
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: mamba-org/setup-micromamba@v2 # for MySQL, Go and Docker 29's client
      - run: test/env/setup
      - run: npm ci
      - run: npm run test:long -- "$SUITE"
