import { isSameJson } from '../../model/same-json.ts';
import { checkProperties } from './check-properties.ts';
import { isNetworkOutside } from './cidr.ts';
import { type Json, jsonAt, listAt, ownProperty, textAt } from './json.ts';
import type { ResourceDefinition } from './resolved-template.ts';
import type { StackResource } from './stack.ts';
import type { ParsedTemplate } from './template-schema.ts';

const SCALAR_TYPES =
  'String|Number|AWS::EC2::(AvailabilityZone::Name|Image::Id|Instance::Id|KeyPair::KeyName|SecurityGroup::(GroupName|Id)|Subnet::Id|VPC::Id|Volume::Id)|AWS::Route53::HostedZone::Id|AWS::SSM::Parameter::Name';
const SCALAR_OR_LIST_TYPES = `${SCALAR_TYPES}|CommaDelimitedList|List<(${SCALAR_TYPES})>`;
const PARAMETER_TYPE = new RegExp(
  `^(${SCALAR_OR_LIST_TYPES}|AWS::SSM::Parameter::Value<(${SCALAR_OR_LIST_TYPES}|AWS::EC2::KeyPair::KeyPairName)>)$`,
);

/** Template limits (AWS CloudFormation quotas). */
const TEMPLATE_QUOTAS = { Parameters: 200, Mappings: 200, Resources: 500, Outputs: 200 } as const;

/** Errors for which AWS would reject a template, even though the emulator could run it. */
export function awsValidationErrors(
  template: ParsedTemplate,
  resources: readonly ResourceDefinition[],
): readonly string[] {
  const { Parameters = {} } = template;
  const sizes = Object.entries(TEMPLATE_QUOTAS).map(([part, limit]) => {
    const size = Object.keys(template[part as keyof typeof TEMPLATE_QUOTAS] ?? {}).length;
    return { part, most: limit, size };
  });
  const unknownTypes = Object.entries(Parameters).filter(([, { Type }]) => !PARAMETER_TYPE.test(Type));
  return [
    ...sizes
      .filter(({ size, most }) => size > most)
      .map((quota) => `${quota.size} ${quota.part} (allowed: ${quota.most})`),
    ...unknownTypes.map(([name, { Type }]) => `parameter ${name} has an unknown type: ${Type}`),
    ...resources.flatMap(({ name, type, properties }) =>
      checkProperties(type, properties).map((error) => `${name}: ${error}`),
    ),
    ...resources
      .filter(({ properties }) => USER_DATA.some((path) => isNotBase64(jsonAt(properties, ...path))))
      .map(({ name }) => `${name}: UserData is not Base64: wrap it in Fn::Base64`),
    ...subnetsOutside(resources),
  ];
}

/** Paths of the user data in instances and launch configurations, and in launch templates. */
const USER_DATA = [['UserData'], ['LaunchTemplateData', 'UserData']];

/** Whether a string, or a literal part of an unresolved `Fn::Join`, cannot be Base64. */
function isNotBase64(value: Json | undefined): boolean {
  if (typeof value === 'string') return !value.includes('{{resolve:') && /[^\w+/=\s-]/.test(value);
  return listAt(value, 'Fn::Join', '1').some(isNotBase64);
}

function subnetsOutside(resources: readonly ResourceDefinition[]): readonly string[] {
  // A VPC may have additional CIDR blocks.
  if (resources.some(({ type }) => type === 'AWS::EC2::VPCCidrBlock')) return [];
  return resources
    .filter(({ type }) => type === 'AWS::EC2::Subnet')
    .flatMap(({ name, properties }) => {
      const vpc = resources.find((resource) => resource.name === textAt(properties, 'VpcId', 'Ref'));
      const inner = textAt(properties, 'CidrBlock');
      const outer = textAt(vpc?.properties, 'CidrBlock');
      return isNetworkOutside(inner, outer)
        ? [`${name}: CidrBlock ${inner} is not within ${outer}, the block of ${vpc?.name}`]
        : [];
    });
}

/** Changing one of these properties replaces a group's instances. */
const ROLLING_UPDATE_TRIGGERS = [
  'LaunchConfigurationName',
  'LaunchTemplate',
  'MixedInstancesPolicy',
  'VPCZoneIdentifier',
];

type Resource = Pick<StackResource, 'key' | 'name' | 'definition' | 'policies'>;

/** Errors that AWS reports only when resources are updated. */
export const awsUpdateErrors = (before: readonly Resource[], after: readonly Resource[]): readonly string[] =>
  after.flatMap(({ key, name, definition: { properties }, policies }) => {
    const old = before.find((resource) => resource.key === key)?.definition.properties;
    const isRolling =
      old &&
      ROLLING_UPDATE_TRIGGERS.some(
        (property) => !isSameJson(ownProperty(old, property), ownProperty(properties, property)),
      );
    const minInService = textAt(policies, 'UpdatePolicy', 'AutoScalingRollingUpdate', 'MinInstancesInService');
    const maxSize = textAt(properties, 'MaxSize');
    return isRolling && maxSize !== '' && Number(minInService) > 0 && Number(minInService) >= Number(maxSize)
      ? [
          `${name}: MinInstancesInService (${minInService}) must be less than the autoscaling group's MaxSize (${maxSize})`,
        ]
      : [];
  });
