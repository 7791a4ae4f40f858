# yaml-language-server: $schema=../schema/clusterspec.v1alpha1.json
# The machines and the swarm are simulated. Use this to try a spec, or to explore skep without Docker.
apiVersion: skep/v1alpha1
kind: ClusterSpec
metadata:
  name: rehearsal
spec:
  provider: simulated
  managers:
    count: 5
  workers:
    - name: default
      count: 20
  simulated:
    bootTime: 2s
    zones: [a, b, c]
