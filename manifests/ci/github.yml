# skep in GitHub Actions. Copy to .github/workflows/skep.yml, set SKEP_PACKAGE, and see docs/guides/ci.md for the status branch.
name: skep

on:
  pull_request:
    paths: [clusters/**]
  push:
    branches: [main]
    paths: [clusters/**]

permissions:
  contents: read

env:
  SKEP_PACKAGE: ${{ vars.SKEP_PACKAGE }} # the path or URL of a tarball from npm pack. skep is not in the npm registry

jobs:
  plan:
    if: github.event_name == 'pull_request'
    runs-on: ubuntu-latest
    permissions:
      contents: read
      pull-requests: write
    steps:
      - uses: actions/checkout@v6
      - uses: actions/checkout@v6
        with:
          ref: skep-status
          path: status
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - run: npm install --global "$SKEP_PACKAGE"
      - name: Validate
        run: sh "$(npm root --global)/skep/manifests/ci/validate.sh"
      - name: Plan
        if: ${{ !cancelled() }} # also after failed validation, or the comment would keep showing the previous plan
        run: sh "$(npm root --global)/skep/manifests/ci/plan.sh"
      - name: Comment
        if: ${{ !cancelled() && github.event.pull_request.head.repo.full_name == github.repository }} # a fork's token cannot write comments
        env:
          GH_TOKEN: ${{ github.token }}
          NUMBER: ${{ github.event.pull_request.number }}
        run: gh pr comment "$NUMBER" --edit-last --create-if-none --body-file skep-plan.md

  wait:
    if: github.event_name == 'push'
    outputs:
      releases: ${{ steps.wait.outputs.RELEASES }}
    runs-on: [self-hosted, skep] # a runner that can read the controller's status directory
    env:
      STATUS: ${{ vars.SKEP_STATUS }}
    steps:
      - uses: actions/checkout@v6
      - run: npm install --global "$SKEP_PACKAGE"
      - name: Wait
        id: wait
        run: sh "$(npm root --global)/skep/manifests/ci/wait.sh"

  # Fails if the release is undone during its watch. The next release does not wait for this job.
  watch:
    needs: wait
    if: needs.wait.outputs.releases != ''
    runs-on: [self-hosted, skep] # a runner takes one job at a time, so register a second one
    steps:
      - uses: actions/checkout@v6
      - run: npm install --global "$SKEP_PACKAGE"
      - name: Watch
        run: sh "$(npm root --global)/skep/manifests/ci/watch.sh"
        env:
          RELEASES: ${{ needs.wait.outputs.releases }}
          STATUS: ${{ vars.SKEP_STATUS }}
