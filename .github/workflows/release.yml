# Publishes a release when a tag such as v0.5.0 is pushed, and `npm run test:promises` and the suites `core` and `vm-readme` pass. The logic is in build/publish.sh. This workflow has never been run on GitHub.
name: release

on:
  push:
    tags: [v*]

permissions:
  contents: read

jobs:
  test:
    uses: ./.github/workflows/promises.yml

  core:
    uses: ./.github/workflows/promises.yml
    with:
      suite: core

  readme:
    uses: ./.github/workflows/promises.yml
    with:
      suite: vm-readme

  publish:
    needs: [test, core, readme]
    runs-on: ubuntu-latest
    permissions:
      contents: write
      packages: write
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - run: npm ci --ignore-scripts # nothing is compiled: a release includes prebuilt SQLite binaries
      - uses: docker/setup-qemu-action@v4
      - uses: docker/setup-buildx-action@v4
      - uses: docker/login-action@v4
        with:
          registry: ghcr.io
          username: ${{ github.actor }}
          password: ${{ github.token }}
      - run: build/publish.sh "$GITHUB_REF_NAME" "ghcr.io/$GITHUB_REPOSITORY"
        env:
          GH_TOKEN: ${{ github.token }}
