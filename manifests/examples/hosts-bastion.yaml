# yaml-language-server: $schema=../schema/clusterspec.v1alpha1.json
# Servers in a private network. All are reached through one bastion host, which only forwards SSH and needs no Docker.
apiVersion: skep/v1alpha1
kind: ClusterSpec
metadata:
  name: inner
spec:
  provider: hosts
  managers:
    count: 3
  workers:
    - name: batch
      count: 1
  hosts:
    ssh:
      user: deploy
      jump: ops@bastion.example.com # same syntax as ssh -J; the key must be in your SSH agent or in ~/.ssh/config
    machines:
      - {name: a1, ssh: 10.0.0.11, pool: managers}
      - {name: a2, ssh: 10.0.0.12, pool: managers}
      - {name: a3, ssh: 10.0.0.13, pool: managers}
      - {name: b1, ssh: 10.0.0.21, pool: batch}
