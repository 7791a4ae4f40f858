# Releases a preview of each pull request in GitHub Actions, and removes it when the pull request is closed. Copy to
# .github/workflows/preview.yml, set the variables under env, and see docs/guides/previews.md.
# It needs the variable SKEP_REPOSITORY, the secret SKEP_SSH_KEY, and the secret PREVIEW_ENV with the content of a preview's .env.
#
# - The SSH key gives every branch of this repository root access to the servers, and so production's secrets.
# - External networks, volumes with a fixed name, and host paths are production's.
# - Adding or removing a preview restarts the proxy of all sites.
name: preview
on:
  pull_request:
    types: [opened, reopened, synchronize, closed]
permissions: {contents: read}
# One group for both steps, or a late release could bring a removed preview back.
concurrency: preview-${{ github.event.pull_request.number }}
env:
  CLUSTER: prod
  STACK: shop-pr-${{ github.event.pull_request.number }}
  ROUTE: pr-${{ github.event.pull_request.number }}.preview.example.com=web:8080
  FILES: compose.yaml
  DISCARD: db # every service that has a volume
jobs:
  preview:
    if: github.event.pull_request.head.repo.full_name == github.repository # never for a fork
    runs-on: ubuntu-latest # for an arm64 server, use ubuntu-24.04-arm: this job installs no emulator
    steps:
      - uses: actions/checkout@v6
        with:
          # The branch of a closed pull request may be gone, and the removal needs only the servers' addresses.
          ref: ${{ github.event.action == 'closed' && github.event.repository.default_branch || '' }}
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
        if: github.event.action != 'closed'
        env:
          PREVIEW_ENV: ${{ secrets.PREVIEW_ENV }}
        run: SKEP="node $RUNNER_TEMP/skep/bin/skep.js" sh "$RUNNER_TEMP/skep/manifests/ci/preview.sh" release
      - name: Remove
        if: github.event.action == 'closed'
        run: SKEP="node $RUNNER_TEMP/skep/bin/skep.js" sh "$RUNNER_TEMP/skep/manifests/ci/preview.sh" remove
