# Builds and releases each commit of main in GitHub Actions. Copy to .github/workflows/release.yml, and see docs/guides/ci.md.
# It needs the variable SKEP_REPOSITORY, which is the git URL of skep's source, and the secret SKEP_SSH_KEY.
name: release
on:
  push:
    branches: [main]
permissions: {contents: read}
jobs:
  release:
    concurrency: ${{ github.workflow }} # a second release would replace the one that the first job waits for
    outputs:
      releases: ${{ steps.release.outputs.RELEASES }}
    runs-on: ubuntu-latest # for an arm64 server, use ubuntu-24.04-arm: this job installs no emulator
    # A workflow on any branch can read the repository's secrets. If your plan has environments, move the secrets
    # into one whose deployment branch rule allows only main, and name it here and in the job watch:
    # environment: production
    steps:
      - uses: actions/checkout@v6
        with:
          submodules: recursive
          lfs: true
      - uses: actions/setup-node@v6
        with:
          node-version: 26
          package-manager-cache: false
      - name: Build skep
        env:
          SKEP_REPOSITORY: ${{ vars.SKEP_REPOSITORY }}
          SKEP_REF: ${{ vars.SKEP_REF }} # optional: the tag or full commit hash of the version that your controller runs
        run: |
          : "${SKEP_REPOSITORY:?set this repository variable to the git URL of the source of skep}"
          git init --quiet "$RUNNER_TEMP/skep"
          cd "$RUNNER_TEMP/skep"
          git fetch --quiet --depth 1 "$SKEP_REPOSITORY" "${SKEP_REF:-HEAD}"
          git checkout --quiet --detach FETCH_HEAD
          npm ci --ignore-scripts --no-audit --no-fund
          npm run build
      - name: Install the SSH key
        env:
          SKEP_SSH_KEY: ${{ secrets.SKEP_SSH_KEY }}
        run: |
          : "${SKEP_SSH_KEY:?set this secret to a private key without a passphrase that can log in to the servers}"
          umask 077
          mkdir -p ~/.ssh
          printf '%s\n' "$SKEP_SSH_KEY" >~/.ssh/id_ed25519
      - name: Release
        id: release
        # For a second stack of this project, append its name: --name shop-staging
        run: SKEP="node $RUNNER_TEMP/skep/bin/skep.js" sh "$RUNNER_TEMP/skep/manifests/ci/release.sh"
        # Production keeps its secrets. To let the pipeline replace one:
        # env:
        #   SECRETS: STRIPE_KEY
        #   STRIPE_KEY: ${{ secrets.STRIPE_KEY }}

  # Fails if the release is undone during its watch. The next release does not wait for this job.
  watch:
    needs: release
    if: needs.release.outputs.releases != ''
    runs-on: ubuntu-latest
    # environment: production
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-node@v6
        with:
          node-version: 26
          package-manager-cache: false
      - name: Build skep
        env:
          SKEP_REPOSITORY: ${{ vars.SKEP_REPOSITORY }}
          SKEP_REF: ${{ vars.SKEP_REF }} # optional: the tag or full commit hash of the version that your controller runs
        run: |
          : "${SKEP_REPOSITORY:?set this repository variable to the git URL of the source of skep}"
          git init --quiet "$RUNNER_TEMP/skep"
          cd "$RUNNER_TEMP/skep"
          git fetch --quiet --depth 1 "$SKEP_REPOSITORY" "${SKEP_REF:-HEAD}"
          git checkout --quiet --detach FETCH_HEAD
          npm ci --ignore-scripts --no-audit --no-fund
          npm run build
      - name: Install the SSH key
        env:
          SKEP_SSH_KEY: ${{ secrets.SKEP_SSH_KEY }}
        run: |
          : "${SKEP_SSH_KEY:?set this secret to a private key without a passphrase that can log in to the servers}"
          umask 077
          mkdir -p ~/.ssh
          printf '%s\n' "$SKEP_SSH_KEY" >~/.ssh/id_ed25519
      - name: Watch
        run: SKEP="node $RUNNER_TEMP/skep/bin/skep.js" sh "$RUNNER_TEMP/skep/manifests/ci/watch.sh"
        env:
          RELEASES: ${{ needs.release.outputs.releases }}
