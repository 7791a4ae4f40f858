import { AWS_CLI } from '../../../model/commands.ts';
import { commandStep, losslessStep, type NextStep } from '../../../model/diagnosis.ts';
import { describeElb } from '../balancer/api.ts';
import { type DeclaredListener, TLS_POLICY } from '../balancer/template.ts';
import { portOf, targetsIn } from '../balancer/view.ts';
import { elementsAt, textAt, type XmlElement } from '../launcher/signed-call.ts';
import {
  type ComparedCluster,
  type Comparison,
  type DriftClients,
  type Finding,
  isStable,
  sortedList,
} from './comparison.ts';

type Balancer = NonNullable<ComparedCluster['balancer']>;
type Difference = Omit<Finding, 'stack' | 'what'>;

/** One port of the load balancer. */
interface Port {
  readonly port: number;
  readonly logicalId: string;
  readonly targetArn: string;
  /** Null if it is deleted. */
  readonly targetGroup: XmlElement | null;
}

export function balancerComparisons({ balancer, withoutTarget }: ComparedCluster): readonly Comparison[] {
  if (!balancer) return [];
  const { stack, desired } = balancer;
  const subject = { stack: stack.name, what: `load balancer ${stack.outputs?.Address}` };
  const compare: Comparison['compare'] = async (clients, signal) =>
    (await compareBalancer(balancer, clients, signal)).map((difference) => ({ ...subject, ...difference }));
  // A port that loses its targets may have lost its listener.
  return [
    { what: 'the load balancer', stack, isStable: isStable(stack), inputs: [withoutTarget, desired !== null], compare },
  ];
}

async function compareBalancer(
  { stack, desired }: Balancer,
  clients: DriftClients,
  signal: AbortSignal,
): Promise<readonly Difference[]> {
  const { calls, physicalId } = clients;
  const arn = await physicalId(stack, 'Balancer', signal);
  const described = await describeElb(calls, 'LoadBalancers', { 'LoadBalancerArns.member.1': arn }, signal);
  const listeners = described && (await describeElb(calls, 'Listeners', { LoadBalancerArn: arn }, signal));
  const ports = await readPorts(arn, targetsIn(stack.outputs ?? {}), clients, signal);
  // A load balancer stores no data.
  const recreate = losslessStep('to get a new load balancer, with another address: ', AWS_CLI.deleteStack(stack.id));
  if (!described || !listeners) return [outageOf('it does not exist', ports, [recreate], true)];
  const resources = JSON.parse(desired?.template ?? '{}').Resources;
  const ofPorts = ports.flatMap((each) => {
    const { port, logicalId, targetGroup } = each;
    if (!targetGroup) return outageOf(`the target group for port ${port} does not exist`, [each], [recreate]);
    const listener = listeners.find((candidate) => Number(textAt(candidate, 'Port')) === port);
    const declared = desired?.listeners.find((candidate) => candidate.port === port);
    if (listener)
      return declared
        ? [
            ...compareListener(listener, declared, each),
            ...compareHealthCheck(targetGroup, resources[logicalId]?.Properties, each),
          ]
        : [];
    const create =
      declared &&
      AWS_CLI.call('elbv2', 'create-listener', { 'load-balancer-arn': arn, ...listenerOptions(declared, each) });
    const restore = create
      ? [commandStep('to restore it at this address, as a listener that the stack cannot change later: ', create)]
      : [];
    return outageOf(`the listener for port ${port} is missing`, [each], [...restore, recreate]);
  });
  const added = listeners.filter((listener) => !ports.some(({ port }) => port === Number(textAt(listener, 'Port'))));
  return [
    ...ofPorts,
    ...added.map(addedListener),
    ...compareSecurityGroups(described, arn, await physicalId(stack, 'Outside', signal)),
  ];
}

/** A target group without a listener is not listed for its load balancer, so it is read by its ARN. */
async function readPorts(
  LoadBalancerArn: string,
  targets: ReadonlyMap<string, string>,
  { calls }: DriftClients,
  signal: AbortSignal,
): Promise<readonly Port[]> {
  const listed = (await describeElb(calls, 'TargetGroups', { LoadBalancerArn }, signal)) ?? [];
  const ports: Port[] = [];
  for (const [logicalId, targetArn] of targets) {
    const known = listed.find((group) => textAt(group, 'TargetGroupArn') === targetArn);
    const [targetGroup] = known
      ? [known]
      : ((await describeElb(calls, 'TargetGroups', { 'TargetGroupArns.member.1': targetArn }, signal)) ?? [null]);
    if (targetGroup === undefined)
      throw new Error(`Elastic Load Balancing neither described ${logicalId} nor denied that it exists`);
    ports.push({ port: portOf(logicalId), logicalId, targetArn, targetGroup });
  }
  return ports;
}

const outageOf = (
  cause: string,
  ports: readonly Port[],
  nextSteps: readonly NextStep[],
  isDeleted = false,
): Difference => ({
  difference: `${cause}, so connections fail`,
  nextSteps,
  reason: 'NoHealthyTarget',
  outage: {
    ports: ports.map(({ port }) => port),
    deletedTargets: ports.flatMap(({ targetGroup, targetArn }) => (targetGroup ? [] : targetArn)),
    isDeleted,
  },
});

const listenerOptions = ({ port, protocol, certificate }: DeclaredListener, { targetArn }: Port) => ({
  port,
  protocol,
  'default-actions': `Type=forward,TargetGroupArn=${targetArn}`,
  ...(certificate && { certificates: `CertificateArn=${certificate}`, 'ssl-policy': TLS_POLICY }),
});

/** Each setting is its name, its observed value and its declared value. One that lacks either value is not compared. */
function changedSettings(
  resource: string,
  settings: readonly (readonly [string, string | undefined, unknown])[],
  command: string,
): readonly Difference[] {
  const changed = settings.flatMap(([name, actual, declared]) =>
    actual && declared && actual !== `${declared}` ? `${name} ${actual} instead of ${declared}` : [],
  );
  if (changed.length === 0) return [];
  return [
    { difference: `${resource} has ${changed.join(', ')}`, nextSteps: [commandStep('to restore it: ', command)] },
  ];
}

function compareListener(listener: XmlElement, declared: DeclaredListener, port: Port): readonly Difference[] {
  const targets = [[], ['ForwardConfig', 'TargetGroups', 'member']].flatMap((path) =>
    elementsAt(listener, 'DefaultActions', 'member', ...path, 'TargetGroupArn'),
  );
  return changedSettings(
    `the listener for port ${port.port}`,
    [
      ['the protocol', textAt(listener, 'Protocol'), declared.protocol],
      ['the certificate', textAt(listener, 'Certificates', 'member', 'CertificateArn'), declared.certificate],
      ['the TLS policy', textAt(listener, 'SslPolicy'), declared.certificate && TLS_POLICY],
      ['the target group', sortedList(targets.map(({ text }) => text)), port.targetArn],
    ],
    AWS_CLI.call('elbv2', 'modify-listener', {
      'listener-arn': textAt(listener, 'ListenerArn') ?? '',
      ...listenerOptions(declared, port),
    }),
  );
}

/** Compares only what the template sets, because a property that an update has removed may retain its value. */
function compareHealthCheck(
  targetGroup: XmlElement,
  properties: Readonly<Record<string, string | number>> | undefined,
  { port, targetArn }: Port,
): readonly Difference[] {
  const declared = Object.entries(properties ?? {}).filter(([name]) => /^HealthCheck|ThresholdCount$/.test(name));
  const options = declared.map(([name, value]) => [name.replace(/\B[A-Z]/g, '-$&').toLowerCase(), value]);
  return changedSettings(
    `the target group for port ${port}`,
    declared.map(([name, value]) => [name, textAt(targetGroup, name), value]),
    AWS_CLI.call('elbv2', 'modify-target-group', { 'target-group-arn': targetArn, ...Object.fromEntries(options) }),
  );
}

function compareSecurityGroups(described: readonly XmlElement[], arn: string, declared: string): readonly Difference[] {
  const groups = described.flatMap((balancer) => elementsAt(balancer, 'SecurityGroups', 'member'));
  return changedSettings(
    'it',
    [['the security groups', sortedList(groups.map(({ text }) => text)), declared]],
    AWS_CLI.call('elbv2', 'set-security-groups', { 'load-balancer-arn': arn, 'security-groups': declared }),
  );
}

const addedListener = (listener: XmlElement): Difference => ({
  difference: `the listener for port ${textAt(listener, 'Port')} is not declared`,
  nextSteps: [
    commandStep(
      'to delete it: ',
      AWS_CLI.call('elbv2', 'delete-listener', { 'listener-arn': textAt(listener, 'ListenerArn') ?? '' }),
    ),
  ],
});
