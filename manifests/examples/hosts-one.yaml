# yaml-language-server: $schema=../schema/clusterspec.v1alpha1.json
# A single-node swarm on an existing server with Docker installed. To grow it, add entries to machines and raise count to 3.
apiVersion: skep/v1alpha1
kind: ClusterSpec
metadata:
  name: small
spec:
  provider: hosts
  managers:
    count: 1
  hosts:
    machines:
      - {name: web-1, ssh: root@203.0.113.31, pool: managers} # name must match the server's `hostname`
