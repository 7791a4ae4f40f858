# Deploys an image tag in GitHub Actions. Copy to .github/workflows/deploy.yml, and see docs/guides/ci.md. Call it from the
# workflow that builds the image, or start it with: gh workflow run deploy -f cluster=prod -f services=shop_web -f image=IMAGE
name: deploy
on:
  workflow_dispatch:
    inputs:
      cluster: {type: string, required: true}
      services: {type: string, required: true}
      image: {type: string, required: true}
  workflow_call:
    inputs:
      cluster: {type: string, required: true}
      services: {type: string, required: true}
      image: {type: string, required: true}
permissions: {contents: write}
jobs:
  deploy:
    concurrency: deploy-${{ inputs.cluster }} # a second deployment would replace the commit that the first one waits for
    outputs:
      releases: ${{ steps.deploy.outputs.RELEASES }}
    runs-on: [self-hosted, skep] # a runner that can read the controller's status directory
    steps:
      - uses: actions/checkout@v6
      - run: npm install --global "$SKEP_PACKAGE"
        env: {SKEP_PACKAGE: '${{ vars.SKEP_PACKAGE }}'}
      - name: Deploy
        id: deploy
        run: sh "$(npm root --global)/skep/manifests/ci/deploy.sh"
        env:
          CLUSTER: ${{ inputs.cluster }}
          SERVICES: ${{ inputs.services }}
          IMAGE: ${{ inputs.image }}
          STATUS: ${{ vars.SKEP_STATUS }}
          GIT_AUTHOR_NAME: ${{ github.actor }}
          GIT_AUTHOR_EMAIL: deploy@example.com
          GIT_COMMITTER_NAME: deploy
          GIT_COMMITTER_EMAIL: deploy@example.com

  # Fails if the release is undone during its watch. The next release does not wait for this job.
  watch:
    needs: deploy
    if: needs.deploy.outputs.releases != ''
    runs-on: [self-hosted, skep] # a runner takes one job at a time, so register a second one
    steps:
      - uses: actions/checkout@v6
      - run: npm install --global "$SKEP_PACKAGE"
        env: {SKEP_PACKAGE: '${{ vars.SKEP_PACKAGE }}'}
      - name: Watch
        run: sh "$(npm root --global)/skep/manifests/ci/watch.sh"
        env:
          RELEASES: ${{ needs.deploy.outputs.releases }}
          STATUS: ${{ vars.SKEP_STATUS }}
