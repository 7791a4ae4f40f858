# yaml-language-server: $schema=../schema/clusterspec.v1alpha1.json
# A cluster on the local AWS emulator, `skep cloudformation serve`. See docs/guides/aws-manual.md.
apiVersion: skep/v1alpha1
kind: ClusterSpec
metadata: {name: laptop}
spec:
  provider: aws
  deletionPolicy: Delete
  managers: {count: 1, machine: {instanceType: t3.medium}}
  workers:
    - {name: web, count: 1, machine: {instanceType: t3.medium}}
  aws:
    region: us-east-1
    templateVersion: 2
    image: {id: ami-00000000} # the emulator accepts any ID
    agent:
      source: http://169.254.169.254/skep/agent.tgz # the emulator's address, as seen from the instances
      sha256: "0000000000000000000000000000000000000000000000000000000000000000"
