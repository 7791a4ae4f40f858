# yaml-language-server: $schema=../schema/clusterspec.v1alpha1.json
# A cluster created from your own CloudFormation template. See docs/guides/aws-own-template.md.
apiVersion: skep/v1alpha1
kind: ClusterSpec
metadata:
  name: edge-lyon
spec:
  provider: aws
  managers: {count: 3}
  workers:
    - {name: default, count: 5}
  aws:
    region: eu-west-3
    onStackFailure: Keep
    template:
      url: https://my-templates.s3.eu-west-3.amazonaws.com/Docker.tmpl # or file: Docker.tmpl, relative to this spec
      pools:
        managers: {group: ManagerAsg, countParameter: ManagerSize}
        default: {group: NodeAsg, countParameter: ClusterSize}
    parameters:
      KeyName: ops
      ManagerInstanceType: t3.medium
      InstanceType: t3.medium
      RegistryPassword: {fromFile: /run/secrets/registry-password} # a path on the controller's host
