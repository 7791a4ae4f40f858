import { REMEDIATION_COMMANDS } from '../../model/commands.ts';
import { isSystemPath } from '../../model/data/admission.ts';
import { needsOwnDisk, nodesWithOtherCopies } from '../../model/data/volume-locations.ts';
import { isBind } from '../../model/data/volumes.ts';
import type { Desired } from '../../model/desired.ts';
import { type Advice, commandStep, losingData, remediedBy } from '../../model/diagnosis.ts';
import type { Observed } from '../../model/observed.ts';
import type { Notice } from '../../model/status/status.ts';
import { LABEL } from '../../model/swarm/labels.ts';
import type { Member, ServiceView } from '../../model/swarm/swarm-view.ts';
import { leftBehind } from '../plan/drains/left-behind.ts';

/** Maximum number of services named in a message. */
const MAX_NAMES_LISTED = 5;

interface UnpinnedService {
  readonly service: ServiceView;
  readonly volumes: readonly string[];
  readonly member: Member;
  /** Other nodes that may have the data. */
  readonly copies: readonly string[];
}

/**
 * Reports services that may be rescheduled to a node without their volume, e.g. after a node failure. A service that
 * has already moved gets the `VolumeLeft` notice instead.
 */
export function unpinnedServiceNotices(
  { infrastructure, swarm, cluster }: Observed,
  desired: Desired | null,
): Notice[] {
  if (!swarm.ok || swarm.value === null) return [];
  const { value } = swarm;
  const machines = infrastructure.ok ? infrastructure.value.machines : [];
  const machineOf = (node: string) => machines.find(({ engine }) => engine?.nodeId === node);
  const unpinned = new Map<string, UnpinnedService>();
  for (const member of value.members) {
    const machine = machineOf(member.id) ?? null;
    if (desired?.pools.find(({ name }) => name === machine?.pool)?.localData === 'Discard') continue;
    for (const { service, data } of leftBehind({ machine, member }, value)) {
      const volumes = data.filter((name) => !isSystemPath(name) && needsOwnDisk(service, name));
      if (volumes.length === 0 || service.displaced || unpinned.has(service.id)) continue;
      const copies = nodesWithOtherCopies(service, volumes, value, (id) => machineOf(id)?.localData);
      unpinned.set(service.id, { service, volumes, member, copies });
    }
  }
  if (unpinned.size === 0) return [];
  const sorted = [...unpinned.values()].sort((a, b) => (a.service.name < b.service.name ? -1 : 1));
  const listed = sorted.slice(0, MAX_NAMES_LISTED);
  const suffix = sorted.length > listed.length ? `, and so may ${sorted.length - listed.length} more` : '';
  const descriptions = listed.map(
    ({ service, volumes, member }) =>
      `${service.name} without ${volumes.join(', ')} of ${member.hostname}${volumes.every(isBind) ? ', unless that is shared storage' : ''}`,
  );
  return [
    {
      kind: 'NoHome',
      what: `these services may start on another node with an empty volume, for example after a node failure: ${descriptions.join('; ')}${suffix}`,
      ...remediedBy(...listed.flatMap((service) => pinningAdviceFor(cluster, service))),
    },
  ];
}

/**
 * For a stack's service, suggests editing the Compose file, because the next deployment would revert a direct change.
 */
function pinningAdviceFor(
  cluster: string,
  { service: { name, deployment, labels }, member: { hostname }, copies }: UnpinnedService,
): readonly Advice[] {
  if (copies.length > 0)
    return [
      `${name} may also have a volume on ${copies.join(', ')}: check which copy has the data, then constrain ${name} to that node`,
    ];
  if (deployment === undefined)
    return [
      commandStep('', REMEDIATION_COMMANDS.pinToNode(cluster, name, hostname)),
      losingData(commandStep('or if its data may be lost, ', REMEDIATION_COMMANDS.discardServiceData(cluster, name))),
    ];
  const isDeployedBySkep = labels[LABEL.deployed] !== undefined;
  const pinAdvice = isDeployedBySkep
    ? `${LABEL.data}: home to its deploy.labels`
    : `node.hostname==${hostname} to its deploy.placement.constraints`;
  return [
    `in the compose file of ${name}, add ${pinAdvice}`,
    losingData(`or add ${LABEL.data}: discard to the deploy.labels of ${name} if its data may be lost`),
  ];
}
