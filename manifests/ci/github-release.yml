# Builds and releases each commit of main in GitHub Actions. Copy to .github/workflows/release.yml, and see docs/guides/ci.md.
name: release
on:
  push:
    branches: [main]
concurrency: release # a second release would replace the one that the first job waits for
permissions: {contents: read}
jobs:
  release:
    runs-on: ubuntu-latest
    environment: production # has the secrets, which other branches then cannot read
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - run: npm install --global "$SKEP_PACKAGE"
        env: {SKEP_PACKAGE: '${{ vars.SKEP_PACKAGE }}'}
      - name: Install the SSH key
        run: umask 077 && mkdir -p ~/.ssh && printf '%s\n' "$SSH_KEY" >~/.ssh/id_ed25519
        env: {SSH_KEY: '${{ secrets.SKEP_SSH_KEY }}'}
      - name: Release
        run: sh "$(npm root --global)/skep/manifests/ci/release.sh"
        env:
          FILES: compose.yaml # without a development override
          SECRETS: STRIPE_KEY # only those that the pipeline manages; production keeps all others
          STRIPE_KEY: ${{ secrets.STRIPE_KEY }}
