# A swarm of one manager and a group of workers, to try on one machine:
#   skep cloudformation up manifests/templates/swarm.yaml Workers=3
AWSTemplateFormatVersion: '2010-09-09'
Description: One manager and a group of workers that join it

Parameters:
  Workers:
    Type: Number
    Default: 2
    MaxValue: 10
    Description: The number of workers
  Image:
    Type: AWS::EC2::Image::Id
    Default: ami-docker
    Description: An image with Docker installed (the local emulator accepts any name)

Resources:
  Vpc:
    Type: AWS::EC2::VPC
    Properties:
      CidrBlock: 10.0.0.0/16
  Subnet:
    Type: AWS::EC2::Subnet
    Properties:
      VpcId: !Ref Vpc
      CidrBlock: 10.0.0.0/24

  Manager:
    Type: AWS::EC2::Instance
    Properties:
      ImageId: !Ref Image
      InstanceType: t3.small
      SubnetId: !Ref Subnet
      UserData:
        Fn::Base64: !Sub |
          #!/bin/sh -ex
          docker swarm init
          cfn-signal --id manager --data "$(docker swarm join-token -q worker)" "${Begun}"
  Begun:
    Type: AWS::CloudFormation::WaitConditionHandle
  HasBegun:
    Type: AWS::CloudFormation::WaitCondition
    DependsOn: Manager
    Properties:
      Handle: !Ref Begun
      Timeout: '300'

  Launch:
    Type: AWS::EC2::LaunchTemplate
    Properties:
      LaunchTemplateData:
        ImageId: !Ref Image
        InstanceType: t3.small
        UserData:
          Fn::Base64: !Sub
            - |
              #!/bin/sh -ex
              docker swarm join --token ${Token} ${Manager.PrivateIp}:2377
              cfn-signal --stack ${AWS::StackName} --resource Workers
            # The condition's data is {"manager":"SWMTKN-…"}.
            - Token: !Select [3, !Split ['"', !GetAtt HasBegun.Data]]
  Workers:
    Type: AWS::AutoScaling::AutoScalingGroup
    CreationPolicy:
      ResourceSignal:
        Count: !Ref Workers
        Timeout: PT5M
    Properties:
      MinSize: '0'
      MaxSize: '10'
      DesiredCapacity: !Ref Workers
      LaunchTemplate:
        LaunchTemplateId: !Ref Launch
        Version: !GetAtt Launch.LatestVersionNumber
      VPCZoneIdentifier: [!Ref Subnet]

Outputs:
  Manager:
    Description: The manager's instance ID, which is its container in the local emulator
    Value: !Ref Manager
