# Promotes stacks from staging to production in GitHub Actions. Copy to .github/workflows/promote.yml, and see docs/guides/ci.md.
name: promote
on:
  push:
    branches: [main]
    paths: [clusters/staging/**]
concurrency: {group: promote, cancel-in-progress: true} # a newer version starts again at staging
permissions: {contents: write}
jobs:
  promote:
    runs-on: [self-hosted, skep] # a runner that can read the controller's status directory
    timeout-minutes: 1440
    steps:
      - uses: actions/checkout@v6
      - run: npm install --global "$SKEP_PACKAGE"
        env: {SKEP_PACKAGE: '${{ vars.SKEP_PACKAGE }}'}
      - run: sh "$(npm root --global)/skep/manifests/ci/promote.sh"
        env:
          STATUS: ${{ vars.SKEP_STATUS }}
          FOLDERS: staging production
          WELL_FOR: 1h
          GIT_AUTHOR_NAME: promote
          GIT_AUTHOR_EMAIL: promote@example.com
          GIT_COMMITTER_NAME: promote
          GIT_COMMITTER_EMAIL: promote@example.com
