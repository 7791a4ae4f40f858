# yaml-language-server: $schema=../schema/clusterspec.v1alpha1.json
# A cluster on Amazon EC2 for a controller that you run yourself. See docs/guides/aws-manual.md for the account prerequisites.
apiVersion: skep/v1alpha1
kind: ClusterSpec
metadata:
  name: edge-paris
  labels: {env: prod}
spec:
  provider: aws
  engine: {version: 29.10.2} # installed at boot, because the image has no Docker
  managers:
    count: 3
    machine: {instanceType: t3.medium, disk: {sizeGiB: 20, type: gp3}}
  workers:
    - name: default
      count: 2
      machine: {instanceType: t3.medium, disk: {sizeGiB: 40}}
    - name: batch
      count: 0
      machine: {instanceType: m6i.large, spot: true}
  aws:
    region: eu-west-3
    templateVersion: 2
    image: {ssm: /aws/service/debian/release/13/latest/amd64} # for Ubuntu, add rootDevice: /dev/sda1
    agent:
      source: https://example.com/skep-agent-0.13.0-linux-x64.tgz
      sha256: "0000000000000000000000000000000000000000000000000000000000000000"
    tags: {cost-centre: "4711"}
    keyName: edge-paris # an EC2 key pair; the controller needs its private key
    network:
      # The controller's VPC: skep deploys stacks over SSH to the nodes' private addresses.
      vpcId: vpc-0123456789abcdef0
      subnetIds: [subnet-0123456789abcdef0, subnet-0123456789abcdef1, subnet-0123456789abcdef2]
      allow:
        - {port: 443, from: [0.0.0.0/0]}
    access:
      ssh:
        from: [172.31.0.0/16] # the controller's network
        user: admin
        identityFile: ~/.ssh/edge-paris
