# yaml-language-server: $schema=../schema/clusterspec.v1alpha1.json
# A swarm on six existing servers, reached over SSH. `skep adopt deploy@203.0.113.11` generates such a file for a running swarm.
# If the servers have no swarm, skep initializes one.
apiVersion: skep/v1alpha1
kind: ClusterSpec
metadata:
  name: prod
spec:
  provider: hosts
  engine:
    version: "29.10.2" # skep installs Docker and upgrades it in place, one server at a time. If omitted, skep never changes Docker
  managers:
    count: 3
  workers:
    - name: web
      count: 2
      nodeLabels: {tier: web}
  hosts:
    ssh: {user: deploy}
    machines:
      - {name: m1, ssh: 203.0.113.11, pool: managers, zone: fsn1}
      - {name: m2, ssh: 203.0.113.12, pool: managers, zone: nbg1}
      - {name: m3, ssh: swarm-m3, pool: managers, zone: hel1} # a Host alias in ~/.ssh/config
      - {name: w1, ssh: w1.example.com, pool: web, address: 10.0.0.21}
      - {name: w2, ssh: "w2.example.com:2222", pool: web}
      - {name: s1, ssh: s1.example.com} # no pool: a spare that replaces a lost worker
