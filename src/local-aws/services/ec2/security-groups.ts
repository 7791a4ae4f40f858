import { type Action, type AwsCaller, type AwsService, type OutputMap, ServiceError } from '../../protocol/service.ts';
import type { Store } from '../../store.ts';
import { type Json, listAt, textAt } from '../../template/json.ts';
import type { StackResource } from '../../template/stack.ts';
import { filterIn } from './filters.ts';

/** The name of each kind of source in a template, and of its list and field in a request and in a response. */
const SOURCES = [
  { property: 'CidrIp', input: ['IpRanges', 'CidrIp'], output: ['ipRanges', 'cidrIp'] },
  { property: 'CidrIpv6', input: ['Ipv6Ranges', 'CidrIpv6'], output: ['ipv6Ranges', 'cidrIpv6'] },
  { property: 'SourceSecurityGroupId', input: ['Groups', 'GroupId'], output: ['groups', 'groupId'] },
  {
    property: 'SourcePrefixListId',
    input: ['PrefixListIds', 'PrefixListId'],
    output: ['prefixListIds', 'prefixListId'],
  },
] as const;

/** The protocol, both ports, the source's property and its value, joined by spaces. */
type Rule = string;

function ruleOf(permission: Json, property: string, source: string): Rule {
  const protocol = textAt(permission, 'IpProtocol');
  const ports = ['FromPort', 'ToPort'].map((name) =>
    /^(tcp|udp|icmp)/.test(protocol) ? textAt(permission, name) : '',
  );
  return [protocol, ...ports, property, source].join(' ');
}

/** The inbound rules of security groups: those of the templates, and changes through the API. They filter no traffic. */
export function securityGroupActions(
  store: Store,
  resourcesIn: (caller: AwsCaller) => readonly StackResource[],
): AwsService {
  /** For each group, whether a rule was last authorized or revoked. */
  const changesIn = (caller: AwsCaller) => store.collection<Readonly<Record<Rule, boolean>>>('changed-rules', caller);

  function groupsIn(caller: AwsCaller, ids: readonly string[]) {
    const resources = resourcesIn(caller);
    const separate = resources.flatMap(({ type, definition }) =>
      type === 'AWS::EC2::SecurityGroupIngress' ? definition.properties : [],
    );
    const groups = resources
      .filter(
        ({ type, returnValues }) =>
          type === 'AWS::EC2::SecurityGroup' && (ids.length === 0 || ids.includes(returnValues.ref)),
      )
      .map(({ returnValues: { ref: id }, definition: { properties } }) => {
        const declared = [
          ...listAt(properties, 'SecurityGroupIngress'),
          ...separate.filter((rule) => textAt(rule, 'GroupId') === id),
        ].flatMap((rule) =>
          SOURCES.flatMap(({ property }) =>
            textAt(rule, property) ? ruleOf(rule, property, textAt(rule, property)) : [],
          ),
        );
        const changes = changesIn(caller).get(id) ?? {};
        const rules = [...new Set([...declared, ...Object.keys(changes)])].filter((rule) => changes[rule] !== false);
        return { id, vpc: textAt(properties, 'VpcId'), declared, changes, rules };
      });
    const unknown = ids.find((id) => !groups.some((group) => group.id === id));
    if (unknown !== undefined)
      throw new ServiceError('InvalidGroup.NotFound', `The security group '${unknown}' does not exist`);
    return groups;
  }

  const change =
    (isAllowed: boolean): Action =>
    (input, caller) => {
      const requested = listAt(input, 'IpPermissions').flatMap((permission) =>
        SOURCES.flatMap(({ property, input: [list, field] }) =>
          listAt(permission, list).map((source) => ruleOf(permission, property, textAt(source, field))),
        ),
      );
      if (requested.length === 0) throw new ServiceError('MissingParameter', 'IpPermissions must name a source.');
      for (const { id, declared, changes, rules } of groupsIn(caller, [textAt(input, 'GroupId')])) {
        if (requested.some((rule) => rules.includes(rule) === isAllowed))
          throw isAllowed
            ? new ServiceError('InvalidPermission.Duplicate', 'The specified rule already exists.')
            : new ServiceError(
                'InvalidPermission.NotFound',
                'The specified rule does not exist in this security group.',
              );
        const all = Object.entries({ ...changes, ...Object.fromEntries(requested.map((rule) => [rule, isAllowed])) });
        changesIn(caller).put(
          id,
          Object.fromEntries(all.filter(([rule, exists]) => declared.includes(rule) !== exists)),
        );
      }
      return { return: true };
    };

  return {
    DescribeSecurityGroups: (input, caller) => ({
      securityGroupInfo: groupsIn(caller, listAt(input, 'GroupId').map(String))
        .filter(filterIn(input, { 'group-id': ({ id }) => id, 'vpc-id': ({ vpc }) => vpc }))
        .map(({ id, vpc, rules }) => ({
          ownerId: caller.account,
          groupId: id,
          vpcId: vpc,
          ipPermissions: describeRules(rules),
        })),
    }),
    AuthorizeSecurityGroupIngress: change(true),
    RevokeSecurityGroupIngress: change(false),
  };
}

/** EC2 lists all sources of the same protocol and ports as one permission. */
function describeRules(rules: readonly Rule[]): readonly OutputMap[] {
  return [...new Set(rules.map((rule) => rule.split(' ', 3).join(' ')))].map((traffic) => {
    const [ipProtocol, fromPort, toPort] = traffic.split(' ').map((word) => word || undefined);
    const sources = SOURCES.map(({ property, output: [list, field] }) => [
      list,
      rules
        .filter((rule) => rule.startsWith(`${traffic} ${property} `))
        .map((rule) => ({ [field]: rule.split(' ').at(-1) })),
    ]);
    return { ipProtocol, fromPort, toPort, ...Object.fromEntries(sources) };
  });
}
