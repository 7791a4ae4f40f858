AWSTemplateFormatVersion: "2010-09-09"
Description: What skep needs once in an account and region. The table, what the controller may do, and the role of its stacks.

Parameters:
  TableName:
    Type: String
    Default: skep
    AllowedPattern: "[a-zA-Z0-9_.-]{3,255}"
  ControllerPrincipal:
    Type: String
    Description: ARN of the role or the user that skep runs as, in another account. Empty when it runs in this one
    Default: ""
  ExternalId:
    Type: String
    Description: What it has to say to take on the role here (spec.aws.externalId). Empty for nothing
    Default: ""
  HasTable:
    Type: String
    Description: "true: the table is there already, left by an earlier stack of this template"
    Default: "false"
    AllowedValues: ["true", "false"]
  NodeActions:
    Type: String
    Description: What roles of nodes may be allowed besides what skep needs, joined by commas, such as ecr:BatchGetImage
    Default: ""
    AllowedPattern: "([a-z0-9-]+:[A-Za-z0-9*]+(,[a-z0-9-]+:[A-Za-z0-9*]+)*)?"
  StackPolicies:
    Type: String
    Description: ARNs of further policies of the role that CloudFormation works with, joined by commas. For templates of your own
    Default: ""

Conditions:
  IsKeptFromElsewhere: !Not [!Equals [!Ref ControllerPrincipal, ""]]
  AsksForId: !Not [!Equals [!Ref ExternalId, ""]]
  MakesTable: !Equals [!Ref HasTable, "false"]
  AllowsMore: !Not [!Equals [!Ref NodeActions, ""]]
  MakesMore: !Not [!Equals [!Ref StackPolicies, ""]]

Resources:
  # Made last: it stays when this stack cannot be made, and would stop the next try.
  Table:
    Type: AWS::DynamoDB::Table
    Condition: MakesTable
    DependsOn: [ControllerPolicy, NodeBoundary, StackRole]
    DeletionPolicy: Retain
    UpdateReplacePolicy: Retain
    Metadata:
      checkov:
        skip:
          - {id: CKV_AWS_119, comment: Encrypted with the key that AWS manages for DynamoDB. IAM says who reads which items}
    Properties:
      TableName: !Ref TableName
      BillingMode: PAY_PER_REQUEST
      AttributeDefinitions:
        - {AttributeName: pk, AttributeType: S}
        - {AttributeName: sk, AttributeType: S}
      KeySchema:
        - {AttributeName: pk, KeyType: HASH}
        - {AttributeName: sk, KeyType: RANGE}
      TimeToLiveSpecification: {AttributeName: expires, Enabled: true}
      PointInTimeRecoverySpecification: {PointInTimeRecoveryEnabled: true}
      SSESpecification: {SSEEnabled: true}
      DeletionProtectionEnabled: true

  # Attach it to the role or the user that skep runs as. Equal to policies/controller.json.
  # The descriptions of both policies never change: AWS would have to replace these, and cannot, since they have names.
  ControllerPolicy:
    Type: AWS::IAM::ManagedPolicy
    Properties:
      ManagedPolicyName: !Sub "skep-controller-${AWS::Region}"
      Description: What the controller of skep does, and nothing else
      PolicyDocument:
        Version: "2012-10-17"
        Statement:
          - Sid: ReadClusters
            Effect: Allow
            Action:
              - "dynamodb:BatchGetItem"
            Resource: !Sub "arn:${AWS::Partition}:dynamodb:${AWS::Region}:${AWS::AccountId}:table/${TableName}"
            Condition:
              "ForAllValues:StringLike":
                "dynamodb:LeadingKeys":
                  - "ask/*"
                  - "founding/*"
                  - "order/*"
                  - "view/*"
                  - "node/*"
                  - "key/*"
              "Null":
                "dynamodb:LeadingKeys": "false"
          - Sid: WriteClusters
            Effect: Allow
            Action:
              - "dynamodb:PutItem"
            Resource: !Sub "arn:${AWS::Partition}:dynamodb:${AWS::Region}:${AWS::AccountId}:table/${TableName}"
            Condition:
              "ForAllValues:StringLike":
                "dynamodb:LeadingKeys":
                  - "ask/*"
                  - "founding/*"
                  - "order/*"
                  - "key/*"
              "Null":
                "dynamodb:LeadingKeys": "false"
          - Sid: NameWhatIsLeft
            Effect: Allow
            Action:
              - "dynamodb:Query"
            Resource: !Sub "arn:${AWS::Partition}:dynamodb:${AWS::Region}:${AWS::AccountId}:table/${TableName}"
            Condition:
              "ForAllValues:StringLike":
                "dynamodb:LeadingKeys":
                  - "ask/*"
                  - "join/*"
                  - "view/*"
                  - "bell/*"
              "ForAllValues:StringEquals":
                "dynamodb:Attributes":
                  - pk
                  - sk
              StringEquals:
                "dynamodb:Select": SPECIFIC_ATTRIBUTES
              "Null":
                "dynamodb:LeadingKeys": "false"
                "dynamodb:Attributes": "false"
          - Sid: ClearClusters
            Effect: Allow
            Action:
              - "dynamodb:DeleteItem"
            Resource: !Sub "arn:${AWS::Partition}:dynamodb:${AWS::Region}:${AWS::AccountId}:table/${TableName}"
            Condition:
              "ForAllValues:StringLike":
                "dynamodb:LeadingKeys":
                  - "ask/*"
                  - "founding/*"
                  - "join/*"
                  - "order/*"
                  - "view/*"
                  - "node/*"
                  - "bell/*"
                  - "key/*"
              StringEqualsIfExists:
                "dynamodb:ReturnValues": NONE
              "Null":
                "dynamodb:LeadingKeys": "false"
          - Sid: Records
            Effect: Allow
            Action:
              - "dynamodb:BatchGetItem"
              - "dynamodb:Query"
              - "dynamodb:PutItem"
              - "dynamodb:DeleteItem"
            Resource: !Sub "arn:${AWS::Partition}:dynamodb:${AWS::Region}:${AWS::AccountId}:table/${TableName}"
            Condition:
              "ForAllValues:StringEquals":
                "dynamodb:LeadingKeys":
                  - record
              "Null":
                "dynamodb:LeadingKeys": "false"
          - Sid: Lease
            Effect: Allow
            Action:
              - "dynamodb:BatchGetItem"
              - "dynamodb:PutItem"
            Resource: !Sub "arn:${AWS::Partition}:dynamodb:${AWS::Region}:${AWS::AccountId}:table/${TableName}"
            Condition:
              "ForAllValues:StringEquals":
                "dynamodb:LeadingKeys":
                  - lease
              "Null":
                "dynamodb:LeadingKeys": "false"
          - Sid: State
            Effect: Allow
            Action:
              - "dynamodb:BatchGetItem"
              - "dynamodb:Query"
              - "dynamodb:PutItem"
              - "dynamodb:DeleteItem"
            Resource: !Sub "arn:${AWS::Partition}:dynamodb:${AWS::Region}:${AWS::AccountId}:table/${TableName}"
            Condition:
              "ForAllValues:StringLike":
                "dynamodb:LeadingKeys":
                  - "state/*"
              "Null":
                "dynamodb:LeadingKeys": "false"
          - Sid: History
            Effect: Allow
            Action:
              - "dynamodb:Query"
              - "dynamodb:PutItem"
            Resource: !Sub "arn:${AWS::Partition}:dynamodb:${AWS::Region}:${AWS::AccountId}:table/${TableName}"
            Condition:
              "ForAllValues:StringLike":
                "dynamodb:LeadingKeys":
                  - "history/*"
              "Null":
                "dynamodb:LeadingKeys": "false"
          - Sid: SeeStacksAndGroups
            Effect: Allow
            Action:
              - "cloudformation:DescribeStacks"
              - "cloudformation:ListStacks"
              - "cloudformation:DescribeEvents"
              - "cloudformation:GetTemplateSummary"
              - "autoscaling:DescribeAutoScalingGroups"
              - "autoscaling:DescribeScalingActivities"
              - "autoscaling:DescribeLifecycleHooks"
              - "ec2:DescribeInstances"
              - "ec2:DescribeSecurityGroups"
              - "elasticloadbalancing:DescribeListeners"
              - "elasticloadbalancing:DescribeLoadBalancers"
              - "elasticloadbalancing:DescribeTargetGroups"
            Resource: "*"
          - Sid: NameImages
            Effect: Allow
            Action:
              - "ssm:GetParameter"
            Resource: !Sub "arn:${AWS::Partition}:ssm:${AWS::Region}:*:parameter/aws/service/*"
          # No imports: through a stack the controller could change resources that somebody else made.
          - Sid: ChangeStacks
            Effect: Allow
            Action:
              - "cloudformation:CreateChangeSet"
              - "cloudformation:DescribeChangeSet"
              - "cloudformation:ExecuteChangeSet"
              - "cloudformation:DeleteChangeSet"
              - "cloudformation:DescribeStackEvents"
              - "cloudformation:DescribeStackResources"
              - "cloudformation:GetTemplate"
              - "cloudformation:UpdateTerminationProtection"
              - "cloudformation:DeleteStack"
              - "cloudformation:TagResource"
              - "cloudformation:UntagResource"
            Resource:
              - !Sub "arn:${AWS::Partition}:cloudformation:${AWS::Region}:${AWS::AccountId}:stack/skep-*-Base/*"
              - !Sub "arn:${AWS::Partition}:cloudformation:${AWS::Region}:${AWS::AccountId}:stack/skep-*-Pool-*/*"
              - !Sub "arn:${AWS::Partition}:cloudformation:${AWS::Region}:${AWS::AccountId}:stack/skep-*-Balancer/*"
            Condition:
              "ForAllValues:StringEquals":
                "cloudformation:ImportResourceTypes":
                  - none
          - Sid: GiveStacksTheirRole
            Effect: Allow
            Action:
              - "iam:PassRole"
            Resource: !Sub "arn:${AWS::Partition}:iam::${AWS::AccountId}:role/skep-stacks-${AWS::Region}"
            Condition:
              StringEquals:
                "iam:PassedToService": cloudformation.amazonaws.com
          - Sid: ChangeGroups
            Effect: Allow
            Action:
              - "autoscaling:SetDesiredCapacity"
              - "autoscaling:UpdateAutoScalingGroup"
              - "autoscaling:SuspendProcesses"
              - "autoscaling:ResumeProcesses"
              - "autoscaling:TerminateInstanceInAutoScalingGroup"
              - "autoscaling:CompleteLifecycleAction"
              - "autoscaling:AttachLoadBalancerTargetGroups"
              - "autoscaling:DetachLoadBalancerTargetGroups"
            Resource:
              - !Sub "arn:${AWS::Partition}:autoscaling:${AWS::Region}:${AWS::AccountId}:autoScalingGroup:*:autoScalingGroupName/skep-*-Pool-*"
              - !Sub "arn:${AWS::Partition}:autoscaling:${AWS::Region}:${AWS::AccountId}:autoScalingGroup:*:autoScalingGroupName/skep-*-Base-*"
          # Roles of that name, in whatever account; each says itself who may take it on.
          - Sid: StoreTemplates
            Effect: Allow
            Action:
              - "s3:PutObject"
              - "s3:GetObject"
            Resource: !Sub "arn:${AWS::Partition}:s3:::*/skep-templates/*"
            Condition:
              StringEquals:
                "aws:ResourceAccount": !Sub "${AWS::AccountId}"
          - Sid: TakeOnRoles
            Effect: Allow
            Action:
              - "sts:AssumeRole"
            Resource: !Sub "arn:${AWS::Partition}:iam::*:role/skep-controller-${AWS::Region}"

  # For a skep that runs in another account (spec.aws.roleArn).
  ControllerRole:
    Type: AWS::IAM::Role
    Condition: IsKeptFromElsewhere
    Properties:
      RoleName: !Sub "skep-controller-${AWS::Region}"
      AssumeRolePolicyDocument:
        Version: "2012-10-17"
        Statement:
          - Effect: Allow
            Principal: {AWS: !Ref ControllerPrincipal}
            Action: sts:AssumeRole
            Condition: !If [AsksForId, {StringEquals: {"sts:ExternalId": !Ref ExternalId}}, !Ref "AWS::NoValue"]
      ManagedPolicyArns: [!Ref ControllerPolicy]

  # The most that a role of nodes can do, whatever its own policy says. Equal to policies/nodes.json.
  NodeBoundary:
    Type: AWS::IAM::ManagedPolicy
    Properties:
      ManagedPolicyName: !Sub "skep-nodes-${AWS::Region}"
      Description: What nodes of clusters of skep may do at most
      PolicyDocument:
        Version: "2012-10-17"
        Statement:
          - Sid: Table
            Effect: Allow
            Action:
              - "dynamodb:BatchGetItem"
              - "dynamodb:PutItem"
              - "dynamodb:DeleteItem"
            Resource: !Sub "arn:${AWS::Partition}:dynamodb:${AWS::Region}:${AWS::AccountId}:table/${TableName}"
            Condition:
              "ForAllValues:StringLike":
                "dynamodb:LeadingKeys":
                  - "ask/*"
                  - "founding/*"
                  - "join/*"
                  - "order/*"
                  - "view/*"
                  - "node/*"
                  - "bell/*"
              "Null":
                "dynamodb:LeadingKeys": "false"
          - Sid: TerminationHook
            Effect: Allow
            Action:
              - "autoscaling:RecordLifecycleActionHeartbeat"
              - "autoscaling:CompleteLifecycleAction"
            Resource: !Sub "arn:${AWS::Partition}:autoscaling:${AWS::Region}:${AWS::AccountId}:autoScalingGroup:*:autoScalingGroupName/skep-*"
          - Sid: LogsOfContainers
            Effect: Allow
            Action:
              - "logs:CreateLogStream"
              - "logs:PutLogEvents"
            Resource: !Sub "arn:${AWS::Partition}:logs:${AWS::Region}:${AWS::AccountId}:log-group:/skep/*"
          # The key aws/dynamodb, by which the table is encrypted, has a policy of its own that lets them in.
          - Sid: KeyOfTable
            Effect: Allow
            Action:
              - "kms:Decrypt"
              - "kms:DescribeKey"
            Resource: "*"
            Condition:
              StringLike:
                "kms:ViaService": !Sub "dynamodb.${AWS::Region}.*"
          - !If
            - AllowsMore
            - {Sid: NodeActions, Effect: Allow, Action: !Split [",", !Ref NodeActions], Resource: "*"}
            - !Ref "AWS::NoValue"

  # CloudFormation makes the stacks of clusters with this role. skep has these rights through stacks only.
  StackRole:
    Type: AWS::IAM::Role
    Properties:
      RoleName: !Sub "skep-stacks-${AWS::Region}"
      AssumeRolePolicyDocument:
        Version: "2012-10-17"
        Statement:
          - Effect: Allow
            Principal: {Service: cloudformation.amazonaws.com}
            Action: sts:AssumeRole
            # IfExists: AWS does not document that CloudFormation always sends the account.
            Condition:
              StringEqualsIfExists: {"aws:SourceAccount": !Ref "AWS::AccountId"}
      ManagedPolicyArns: !If [MakesMore, !Split [",", !Ref StackPolicies], !Ref "AWS::NoValue"]
      Policies:
        - PolicyName: stacks
          PolicyDocument:
            Version: "2012-10-17"
            Statement:
              - Sid: MakeNetworks
                Effect: Allow
                Action:
                  - ec2:CreateVpc
                  - ec2:ModifyVpcAttribute
                  - ec2:CreateSubnet
                  - ec2:ModifySubnetAttribute
                  - ec2:CreateInternetGateway
                  - ec2:CreateRouteTable
                  - ec2:CreateSecurityGroup
                  - ec2:*LaunchTemplate
                  - ec2:*LaunchTemplateVersion
                  - ec2:CreateTags
                  - ec2:DeleteTags
                  - ec2:Describe*
                  # CreateLoadBalancer calls these two with the caller's permissions.
                  - ec2:GetSecurityGroupsForVpc
                  - ec2:ValidateSecurityGroupQuotasForInterface
                  - ec2:RunInstances
                Resource: "*"
                Condition:
                  StringEquals: {"aws:RequestedRegion": !Ref "AWS::Region"}
              - Sid: NetworksOfClusters
                Effect: Allow
                Action:
                  - ec2:DeleteVpc
                  - ec2:DeleteSubnet
                  - ec2:AttachInternetGateway
                  - ec2:DetachInternetGateway
                  - ec2:DeleteInternetGateway
                  - ec2:DeleteRouteTable
                  - ec2:CreateRoute
                  - ec2:ReplaceRoute
                  - ec2:DeleteRoute
                  - ec2:AssociateRouteTable
                  - ec2:ReplaceRouteTableAssociation
                  - ec2:DisassociateRouteTable
                  - ec2:DeleteSecurityGroup
                  - ec2:AuthorizeSecurityGroup*
                  - ec2:RevokeSecurityGroup*
                  - ec2:UpdateSecurityGroupRuleDescriptions*
                Resource: "*"
                Condition:
                  StringEquals: {"aws:RequestedRegion": !Ref "AWS::Region"}
                  "Null": {"aws:ResourceTag/skep:cluster": "false"}
              # CloudFormation tags some resources only after it has made them, and may have to change or delete them before that.
              - Sid: NetworksWithoutTagsYet
                Effect: Allow
                Action:
                  - ec2:DeleteVpc
                  - ec2:DeleteSubnet
                  - ec2:AttachInternetGateway
                  - ec2:DetachInternetGateway
                  - ec2:DeleteInternetGateway
                  - ec2:DeleteRouteTable
                  - ec2:CreateRoute
                  - ec2:ReplaceRoute
                  - ec2:DeleteRoute
                  - ec2:AssociateRouteTable
                  - ec2:ReplaceRouteTableAssociation
                  - ec2:DisassociateRouteTable
                  - ec2:DeleteSecurityGroup
                  - ec2:AuthorizeSecurityGroup*
                  - ec2:RevokeSecurityGroup*
                  - ec2:UpdateSecurityGroupRuleDescriptions*
                Resource: "*"
                Condition:
                  StringEquals: {"aws:RequestedRegion": !Ref "AWS::Region"}
                  StringLikeIfExists:
                    "aws:ResourceTag/Name": "skep *"
                    "aws:ResourceTag/aws:cloudformation:stack-name": "skep-*"
              - Sid: Groups
                Effect: Allow
                Action:
                  - autoscaling:CreateAutoScalingGroup
                  - autoscaling:UpdateAutoScalingGroup
                  - autoscaling:DeleteAutoScalingGroup
                  - autoscaling:CreateOrUpdateTags
                  - autoscaling:DeleteTags
                  - autoscaling:PutLifecycleHook
                  - autoscaling:DeleteLifecycleHook
                Resource: !Sub "arn:${AWS::Partition}:autoscaling:${AWS::Region}:${AWS::AccountId}:autoScalingGroup:*:autoScalingGroupName/skep-*-Pool-*"
              - Sid: SeeGroups
                Effect: Allow
                Action: autoscaling:Describe*
                Resource: "*"
              # These services make a role of their own with the first group, balancer or spot instance of an account, by the rights of
              # whoever asks.
              - Sid: FirstOfAccount
                Effect: Allow
                Action: iam:CreateServiceLinkedRole
                Resource: !Sub "arn:${AWS::Partition}:iam::${AWS::AccountId}:role/aws-service-role/*"
                Condition:
                  StringEquals: {"iam:AWSServiceName": [autoscaling.amazonaws.com, elasticloadbalancing.amazonaws.com, spot.amazonaws.com]}
              - Sid: MakeBalancers
                Effect: Allow
                Action:
                  - elasticloadbalancing:CreateLoadBalancer
                  - elasticloadbalancing:CreateTargetGroup
                  - elasticloadbalancing:CreateListener
                  - elasticloadbalancing:AddTags
                  - elasticloadbalancing:Describe*
                Resource: "*"
                Condition:
                  StringEquals: {"aws:RequestedRegion": !Ref "AWS::Region"}
              - Sid: BalancersOfClusters
                Effect: Allow
                Action:
                  - elasticloadbalancing:Modify*
                  - elasticloadbalancing:Set*
                  - elasticloadbalancing:Delete*
                  - elasticloadbalancing:RemoveTags
                Resource: "*"
                Condition:
                  StringEquals: {"aws:RequestedRegion": !Ref "AWS::Region"}
                  "Null": {"aws:ResourceTag/skep:cluster": "false"}
              # Not everywhere does CloudFormation put tags on listeners. It names them after their balancer, and that after its stack.
              - Sid: ListenersWithoutTags
                Effect: Allow
                Action:
                  - elasticloadbalancing:ModifyListener*
                  - elasticloadbalancing:DeleteListener
                Resource: !Sub "arn:${AWS::Partition}:elasticloadbalancing:${AWS::Region}:${AWS::AccountId}:listener/net/skep-*"
              # The names of balancers (spec.aws.balancer.dns). No other kind of record.
              - Sid: NamesOfBalancers
                Effect: Allow
                Action: route53:ChangeResourceRecordSets
                Resource: !Sub "arn:${AWS::Partition}:route53:::hostedzone/*"
                Condition:
                  "ForAllValues:StringEquals": {"route53:ChangeResourceRecordSetsRecordTypes": [A]}
                  "Null": {"route53:ChangeResourceRecordSetsRecordTypes": "false"}
              - Sid: SeeNames
                Effect: Allow
                Action:
                  - route53:GetChange
                  - route53:GetHostedZone
                  - route53:ListHostedZones
                  - route53:ListResourceRecordSets
                Resource: "*"
              - Sid: LogsOfClusters
                Effect: Allow
                Action:
                  - logs:CreateLogGroup
                  - logs:DeleteLogGroup
                  - logs:PutRetentionPolicy
                  - logs:DeleteRetentionPolicy
                  - logs:TagResource
                  - logs:UntagResource
                  - logs:ListTagsForResource
                  - logs:GetDataProtectionPolicy
                  - logs:DescribeIndexPolicies
                Resource: !Sub "arn:${AWS::Partition}:logs:${AWS::Region}:${AWS::AccountId}:log-group:/skep/*"
              - Sid: SeeLogs
                Effect: Allow
                Action:
                  - logs:DescribeLogGroups
                  - logs:DescribeResourcePolicies
                Resource: "*"
              - Sid: RightsOfNodes
                Effect: Allow
                Action:
                  - iam:CreateRole
                  - iam:PutRolePolicy
                  - iam:AttachRolePolicy
                  - iam:PutRolePermissionsBoundary
                Resource: !Sub "arn:${AWS::Partition}:iam::${AWS::AccountId}:role/skep/*"
                Condition:
                  StringEquals: {"iam:PermissionsBoundary": !Ref NodeBoundary}
              - Sid: RolesOfNodes
                Effect: Allow
                Action:
                  - iam:DeleteRole
                  - iam:GetRole
                  - iam:UpdateAssumeRolePolicy
                  - iam:TagRole
                  - iam:UntagRole
                  - iam:ListRoleTags
                  - iam:GetRolePolicy
                  - iam:DeleteRolePolicy
                  - iam:DetachRolePolicy
                  - iam:ListRolePolicies
                  - iam:ListAttachedRolePolicies
                  - iam:CreateInstanceProfile
                  - iam:DeleteInstanceProfile
                  - iam:GetInstanceProfile
                  - iam:TagInstanceProfile
                  - iam:UntagInstanceProfile
                  - iam:AddRoleToInstanceProfile
                  - iam:RemoveRoleFromInstanceProfile
                Resource:
                  - !Sub "arn:${AWS::Partition}:iam::${AWS::AccountId}:role/skep/*"
                  - !Sub "arn:${AWS::Partition}:iam::${AWS::AccountId}:instance-profile/skep/*"
              # CloudFormation reads a role or profile by name before creating it and in a rollback. IAM knows no path for one that does
              # not exist, and authorizes the read against the name alone.
              - Sid: SeeRolesByName
                Effect: Allow
                Action:
                  - iam:GetRole
                  - iam:GetInstanceProfile
                  - iam:ListRolePolicies
                  - iam:ListAttachedRolePolicies
                  - iam:ListRoleTags
                Resource:
                  - !Sub "arn:${AWS::Partition}:iam::${AWS::AccountId}:role/skep-*"
                  - !Sub "arn:${AWS::Partition}:iam::${AWS::AccountId}:instance-profile/skep-*"
              - Sid: GiveNodesTheirRole
                Effect: Allow
                Action: iam:PassRole
                Resource: !Sub "arn:${AWS::Partition}:iam::${AWS::AccountId}:role/skep/*"
                Condition:
                  StringEquals: {"iam:PassedToService": [ec2.amazonaws.com, ec2.amazonaws.com.cn]}

Outputs:
  # skep upgrades a stack with a lower version. Raise it, and ACCOUNT_VERSION in src/install/aws/stacks.ts, whenever a resource changes.
  Version:
    Value: "5"
  TableName:
    Value: !Ref TableName
  StackRole:
    Value: !GetAtt StackRole.Arn
  ControllerRole:
    Condition: IsKeptFromElsewhere
    Value: !GetAtt ControllerRole.Arn
  ControllerPolicy:
    Value: !Ref ControllerPolicy
  NodeBoundary:
    Value: !Ref NodeBoundary
