import { controllerStack } from '../../../model/aws-controller.ts';
import { isSwarmPort } from '../../../model/cluster-spec/aws-network.ts';
import { commandStep } from '../../../model/diagnosis.ts';
import { balancerOf } from '../balancer/view.ts';
import { actionForStatus } from '../cloudformation/stack-status.ts';
import type { DescribedStack } from '../cloudformation/stacks.ts';
import { baseStack } from '../names.ts';
import { hasCustomTemplate } from '../own-template/own-stack.ts';
import { type ComparedCluster, type Comparison, type DriftClients, type Finding, isStable } from './comparison.ts';
import { describeRule, isFromGroup, type Rule, readRules, ruleCommand } from './rules.ts';

interface DeclaredGroup {
  readonly stack: string;
  readonly logicalId: string;
  readonly id: string;
  readonly rules: readonly Rule[];
  /** What happens without one of the rules. */
  readonly effect?: string;
  /** Selects the rules of which skep cannot tell whether they are declared. */
  readonly ignores?: (rule: Rule) => boolean;
}

const LAST_PORT = 65_535;
const onPort = (protocol: string, port: unknown, source: string): Rule => ({
  protocol,
  ports: [Number(port), Number(port)],
  source,
});
const onAllPorts = (source: string): readonly Rule[] =>
  ['tcp', 'udp'].map((protocol) => ({ protocol, ports: [0, LAST_PORT], source }));

export function ruleComparisons({ ref, sweep, plans, balancer }: ComparedCluster): readonly Comparison[] {
  const plan = plans.find(({ name }) => name === baseStack(ref.cluster));
  const base = plan?.stack ?? plan?.untagged;
  if (!base || hasCustomTemplate(ref)) return [];
  const controller = sweep.stacks.get(controllerStack(ref.cluster));
  // Its two rules in the nodes' group are declared, also if it has lost skep's tags.
  const balancerStack = balancerOf(ref, sweep);
  const ofNodes: Comparison = {
    what: 'security group rules',
    stack: base,
    isStable: isStable(base) && !(balancerStack && actionForStatus(balancerStack.status) === 'wait'),
    inputs: balancerStack,
    async compare(clients, signal) {
      const source =
        balancerStack &&
        (isStable(balancerStack) ? await clients.physicalId(balancerStack, 'Outside', signal) : undefined);
      return compareGroups(
        [...baseGroups(base, source), ...sshGroups(controller)],
        (rule) => allowEntryFor(rule, ref.spec.spec.swarm.dataPathPort),
        clients,
        signal,
      );
    },
  };
  if (!balancer) return [ofNodes];
  const { stack, desired } = balancer;
  const ofBalancer: Comparison = {
    what: ofNodes.what,
    stack,
    isStable: isStable(stack) && desired !== null,
    async compare(clients, signal) {
      const id = await clients.physicalId(stack, 'Outside', signal);
      const rules = (desired?.ingress ?? []).map(
        (rule): Rule => ({ protocol: rule.IpProtocol, ports: [rule.FromPort, rule.ToPort], source: rule.CidrIp }),
      );
      return compareGroups(
        [{ stack: stack.name, logicalId: 'Outside', id, rules }],
        ({ source }) =>
          rules.some((rule) => rule.source === source)
            ? null
            : `${source} to spec.aws.balancer.from, which admits it to every port of the load balancer`,
        clients,
        signal,
      );
    },
  };
  return [ofNodes, ofBalancer];
}

/**
 * The groups of every released base template. The load balancer's stack adds two rules to one of them.
 * @param balancer the load balancer's security group. Null if there is none, and undefined if its stack has failed
 */
function baseGroups(
  { name: stack, parameters, outputs }: DescribedStack,
  balancer: string | null | undefined,
): readonly DeclaredGroup[] {
  const [nodes, outside, managers] = outputs?.ManagerSecurityGroups?.split(',') ?? [];
  if (!nodes || !outside || !managers || !parameters.DataPathPort)
    throw new Error(`${stack} does not report its security groups and ports`);
  const allowed = Object.entries(parameters).flatMap(([key, value]) => {
    const [protocol = '', port, source] = value.split(',');
    return /^Allow\d+$/.test(key) && source ? onPort(protocol, port, source) : [];
  });
  const rules = [
    onPort('tcp', 7946, nodes),
    onPort('udp', 7946, nodes),
    onPort('udp', parameters.DataPathPort, nodes),
    { protocol: '50', ports: null, source: nodes },
    ...(balancer ? onAllPorts(balancer) : []),
  ];
  const ignores = (rule: Rule): boolean => balancer === undefined && isFromGroup(rule) && rule.ports?.[1] === LAST_PORT;
  return [
    { stack, logicalId: 'Nodes', id: nodes, rules, ignores },
    { stack, logicalId: 'Outside', id: outside, rules: allowed },
    {
      stack,
      logicalId: 'Managers',
      id: managers,
      rules: [onPort('tcp', 2377, nodes)],
      effect: 'other nodes may be unable to reach the managers',
    },
  ];
}

/** The controller's stack gives every node a group for SSH, which admits only other security groups. */
function sshGroups(controller: DescribedStack | undefined): readonly DeclaredGroup[] {
  const id = controller?.outputs?.NodeSecurityGroup;
  return id ? [{ stack: controller.name, logicalId: 'NodeSecurityGroup', id, rules: [], ignores: isFromGroup }] : [];
}

/** Null if the spec would reject the entry: it has neither port ranges nor the swarm's own ports. */
function allowEntryFor({ protocol, ports, source }: Rule, dataPathPort: number): string | null {
  const [port, last] = ports ?? [];
  if (!port || port !== last || isSwarmPort(port, protocol, dataPathPort)) return null;
  return `{port: ${port}, protocol: ${protocol}, from: [${source}]} to spec.aws.network.allow, which opens it on every node`;
}

/** @param additionFor what to add to the spec, and where, to declare a rule for an IPv4 network */
async function compareGroups(
  groups: readonly DeclaredGroup[],
  additionFor: (rule: Rule) => string | null,
  { calls }: DriftClients,
  signal: AbortSignal,
): Promise<readonly Finding[]> {
  const observed = await readRules(
    calls,
    groups.map(({ id }) => id),
    signal,
  );
  return groups.flatMap(({ stack, logicalId, id, rules, ignores, effect }) => {
    const subject = { stack, what: `security group ${id} (${logicalId})` };
    const actual = (observed.get(id) ?? []).filter((rule) => !ignores?.(rule));
    const absent = without(rules, actual);
    // Someone has narrowed a declared rule. Until that is restored, removing the narrower one would close its port.
    const undeclared = without(actual, rules).filter((rule) => !absent.some((declared) => covers(declared, rule)));
    const added = undeclared.map((rule): Finding => {
      const addition = isDeclarable(rule) && additionFor(rule);
      return {
        ...subject,
        difference: `it allows ${describeRule(rule)}, which is not declared`,
        nextSteps: [
          commandStep(
            absent.length > 0 ? 'restore the missing rules first, and then remove this one: ' : 'to remove the rule: ',
            ruleCommand('revoke', id, rule),
          ),
          // CloudFormation fails to add a rule that exists.
          ...(addition ? [{ text: `to keep that access, remove the rule first, and then add ${addition}` }] : []),
        ],
        ...(rule.source.endsWith('/0') && { reason: 'OpenToWorld' }),
      };
    });
    const missing = absent.map(
      (rule): Finding => ({
        ...subject,
        difference: `the rule for ${describeRule(rule)} is missing${effect ? `, so ${effect}` : ''}`,
        nextSteps: [commandStep('to restore it: ', ruleCommand('authorize', id, rule))],
        reason: 'RuleMissing',
      }),
    );
    return [...missing, ...added];
  });
}

function covers(wide: Rule, { protocol, ports, source }: Rule): boolean {
  if (wide.protocol !== protocol || wide.source !== source || !wide.ports || !ports) return false;
  return wide.ports[0] <= ports[0] && ports[1] <= wide.ports[1];
}

const isDeclarable = ({ protocol, source }: Rule): boolean => /^(tcp|udp)$/.test(protocol) && source.includes('.');

function without(rules: readonly Rule[], others: readonly Rule[]): readonly Rule[] {
  const remaining = new Map(rules.map((rule) => [describeRule(rule), rule]));
  for (const rule of others) remaining.delete(describeRule(rule));
  return [...remaining].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, rule]) => rule);
}
