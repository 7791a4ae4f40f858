# skep in GitLab CI. Copy to .gitlab-ci.yml or include it, set the variable SKEP_PACKAGE (the path or URL of a tarball from
# npm pack: skep is not in the npm registry), and see docs/guides/ci.md for the status branch.
stages: [check, wait, watch]

.skep:
  image: node:26
  before_script:
    - npm install --global "$SKEP_PACKAGE"

skep plan:
  extends: .skep
  stage: check
  rules:
    - if: $CI_PIPELINE_SOURCE == "merge_request_event"
      changes: [clusters/**/*]
  script:
    - git fetch --depth 1 origin skep-status
    - git worktree add status FETCH_HEAD
    - sh "$(npm root --global)/skep/manifests/ci/plan.sh"
    - sh "$(npm root --global)/skep/manifests/ci/validate.sh"
  artifacts:
    when: always
    expose_as: skep plan
    paths: [skep-plan.md]

skep wait:
  extends: .skep
  stage: wait
  tags: [skep] # a runner that can read the controller's status directory, named by STATUS
  rules:
    - if: $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH
      changes: [clusters/**/*]
  script:
    - sh "$(npm root --global)/skep/manifests/ci/wait.sh"
  variables:
    SKEP_RELEASES_FILE: skep-releases.env
  artifacts:
    reports: {dotenv: skep-releases.env}

# Runs in a pipeline that is started with the variables CLUSTER, SERVICES and IMAGE, e.g. by a trigger job after the image is built.
# The job token must be allowed to push to this repository.
skep deploy:
  extends: .skep
  stage: wait
  tags: [skep]
  resource_group: deploy-$CLUSTER # a second deployment would replace the commit that the first one waits for
  rules:
    - if: $CLUSTER && $SERVICES && $IMAGE
  variables:
    BRANCH: $CI_DEFAULT_BRANCH
    SKEP_RELEASES_FILE: skep-releases.env
    GIT_AUTHOR_NAME: $GITLAB_USER_NAME
    GIT_AUTHOR_EMAIL: $GITLAB_USER_EMAIL
    GIT_COMMITTER_NAME: deploy
    GIT_COMMITTER_EMAIL: deploy@example.com
  script:
    - sh "$(npm root --global)/skep/manifests/ci/deploy.sh"
  artifacts:
    reports: {dotenv: skep-releases.env}

# These jobs fail if a release is undone during its watch. The next release does not wait for them.
.skep watch:
  extends: .skep
  stage: watch
  tags: [skep]
  script:
    - RELEASES="${RELEASES:-}" sh "$(npm root --global)/skep/manifests/ci/watch.sh"

skep watch commit:
  extends: .skep watch
  needs: [skep wait]
  rules:
    - if: $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH
      changes: [clusters/**/*]

skep watch image:
  extends: .skep watch
  needs: [skep deploy]
  rules:
    - if: $CLUSTER && $SERVICES && $IMAGE
