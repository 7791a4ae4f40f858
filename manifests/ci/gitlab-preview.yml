# Releases a preview of each merge request in GitLab CI, and removes it when the request is merged or closed. Include it beside
# gitlab-ci.yml, whose stages it uses, set the variables below, and see docs/guides/previews.md.
# It needs the variable SKEP_PACKAGE, as gitlab-ci.yml does, and PREVIEW_ENV with the content of a preview's .env.
#
# - The runner's SSH key gives every branch of this project root access to the servers, and so production's secrets.
# - External networks, volumes with a fixed name, and host paths are production's.
# - Adding or removing a preview restarts the proxy of all sites.
.skep preview:
  stage: wait
  needs: []
  tags: [skep] # a runner with Node.js, Docker with buildx, and SSH access to the managers
  resource_group: preview-$CI_MERGE_REQUEST_IID # one group for both jobs, so that they never overlap
  variables:
    CLUSTER: prod
    STACK: shop-pr-$CI_MERGE_REQUEST_IID
    ROUTE: pr-$CI_MERGE_REQUEST_IID.preview.example.com=web:8080
    FILES: compose.yaml
    DISCARD: db # every service that has a volume
  before_script:
    - npm install --global "$SKEP_PACKAGE"

skep preview:
  extends: .skep preview
  rules:
    - if: $CI_MERGE_REQUEST_IID && $CI_MERGE_REQUEST_SOURCE_PROJECT_ID == $CI_MERGE_REQUEST_PROJECT_ID # never for a fork
  script:
    - sh "$(npm root --global)/skep/manifests/ci/preview.sh" release
  environment:
    name: preview/$CI_MERGE_REQUEST_IID
    on_stop: skep remove preview

skep remove preview:
  extends: .skep preview
  rules:
    - if: $CI_MERGE_REQUEST_IID && $CI_MERGE_REQUEST_SOURCE_PROJECT_ID == $CI_MERGE_REQUEST_PROJECT_ID
      when: manual
      allow_failure: true
  script:
    - sh "$(npm root --global)/skep/manifests/ci/preview.sh" remove
  environment:
    name: preview/$CI_MERGE_REQUEST_IID
    action: stop
