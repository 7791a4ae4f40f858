# yaml-language-server: $schema=../schema/clusterspec.v1alpha1.json
# A cluster on Amazon EC2. See docs/guides/aws.md for the account prerequisites.
apiVersion: skep/v1alpha1
kind: ClusterSpec
metadata:
  name: edge-paris
  labels: {env: prod}
spec:
  provider: aws
  managers:
    count: 3
    machine: {instanceType: t3.medium, disk: {sizeGiB: 20, type: gp3}}
  workers:
    - name: default
      count: 2
      zones: [eu-west-3a, eu-west-3b]
      machine: {instanceType: t3.medium, disk: {sizeGiB: 40}}
    - name: batch
      count: 0
      machine: {instanceType: m6i.large, spot: true}
  aws:
    region: eu-west-3
    templateVersion: 2
    image: {id: ami-0123456789abcdef0, rootDevice: /dev/sda1} # for Ubuntu; most other images boot from the default, /dev/xvda
    agent:
      source: https://example.com/skep-agent-0.7.0-linux-x64.tgz
      sha256: "0000000000000000000000000000000000000000000000000000000000000000"
    tags: {cost-centre: "4711"}
    network:
      cidr: 172.20.0.0/16
      allow:
        - {port: 443, from: [0.0.0.0/0]}
    access:
      ssh:
        from: [203.0.113.0/24]
        user: ubuntu
        proxyCommand: aws ssm start-session --target %h --document-name AWS-StartSSHSession --parameters portNumber=%p
