# yaml-language-server: $schema=../schema/clusterspec.v1alpha1.json
# A swarm on machines that a provider plugin creates and deletes. The `docker` plugin uses containers as machines. See docs/guides/clouds.md
# for the image requirements.
apiVersion: skep/v1alpha1
kind: ClusterSpec
metadata:
  name: rented
spec:
  provider: cloud
  managers:
    count: 3
  workers:
    - name: web
      count: {min: 2, max: 8}
  cloud:
    program: docker
    zones: [a, b, c]
    machine: {image: "machine:1", options: [--privileged, --volume=/var/lib/docker]}
    pools:
      managers: {image: "machine:small"} # overrides the image for this pool, and inherits the options
