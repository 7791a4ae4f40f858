# yaml-language-server: $schema=../schema/clusterspec.v1alpha1.json
# The smallest cluster: 1 manager and 2 workers in containers on the local Docker engine.
apiVersion: skep/v1alpha1
kind: ClusterSpec
metadata:
  name: demo
spec:
  provider: local
  managers:
    count: 1 # no fault tolerance; 3 managers tolerate one failure
  workers:
    - name: default
      count: 2
