# yaml-language-server: $schema=../schema/clusterspec.v1alpha1.json
# Three managers that also run the services. The swarm tolerates one failure.
apiVersion: skep/v1alpha1
kind: ClusterSpec
metadata:
  name: trio
spec:
  provider: hosts
  managers:
    count: 3
  engine:
    version: "29.10.2"
  maintenance: # Docker is upgraded in this window only
    timeZone: Europe/Berlin
    windows: [{start: "0 3 * * 2", duration: 3h}]
  hosts:
    machines:
      - {name: one, ssh: deploy@203.0.113.41, pool: managers}
      - {name: two, ssh: deploy@203.0.113.42, pool: managers}
      - {name: three, ssh: deploy@203.0.113.43, pool: managers}
