# Several clusters in one file, as separate YAML documents.
apiVersion: skep/v1alpha1
kind: ClusterSpec
metadata:
  name: green
spec:
  provider: local
  managers:
    count: 1
  workers:
    - name: default
      count: 1
---
apiVersion: skep/v1alpha1
kind: ClusterSpec
metadata:
  name: blue
spec:
  provider: local
  paused: true # observed, but not changed
  managers:
    count: 1
  workers:
    - name: default
      count: 1
