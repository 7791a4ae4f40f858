# skep in GitLab CI. Copy to .gitlab-ci.yml or include it, set the variable SKEP_PACKAGE (the argument for npm install: a
# tarball URL, or name@version), and see docs/guides/ci.md for the status branch.
stages: [check, wait]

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
