import { leftBehind } from '../../../controller/plan/drains/left-behind.ts';
import { displacedVolumeNotices } from '../../../controller/status/volume-left.ts';
import { REMEDIATION_COMMANDS, UNNAMED_CLUSTER } from '../../../model/commands.ts';
import { nodesWithOtherCopies } from '../../../model/data/volume-locations.ts';
import type { SwarmInspection } from '../../../model/hosts/swarm-inspection.ts';
import { formatList } from '../../../model/network/detect-faults.ts';
import { diagnose } from '../../../model/service/diagnosis.ts';
import { restingReplicasOf } from '../../../model/service/recycling.ts';
import type { Member, ServiceView, SwarmView } from '../../../model/swarm/swarm-view.ts';
import { plural } from '../../../report/words.ts';
import type { SwarmFinding } from './finding.ts';

/** Checks that services are running and cannot be rescheduled away from their data. */
export const checkServices = (inspection: SwarmInspection): readonly SwarmFinding[] => [
  ...checkReplicas(inspection.swarm),
  ...checkGlobalServices(inspection.swarm),
  ...checkDisplacedData(inspection),
  ...checkUnpinnedData(inspection),
];

/** The states of a task that is assigned to a node and is starting or running. */
const STARTING_OR_RUNNING = ['assigned', 'accepted', 'preparing', 'ready', 'starting', 'running'];
const FAILED_STATES = ['failed', 'rejected'];

/** Reports services with missing replicas. Skips jobs, which exit, and services that are being updated. */
function checkReplicas({ services, tasks }: SwarmView): readonly SwarmFinding[] {
  return services.flatMap((service): readonly SwarmFinding[] => {
    const { id, name, replicas, mode, updating } = service;
    if (mode !== 'replicated' || replicas === null || updating) return [];
    const serviceTasks = tasks.filter((task) => task.serviceId === id && task.desired === 'running');
    const running = serviceTasks.filter(({ state }) => state === 'running').length;
    if (running + restingReplicasOf(service) >= replicas) return [];
    const message = `${running} of ${plural(replicas, 'task')} of ${name} ${running === 1 ? 'is' : 'are'} running`;
    const hasFailed = tasks.some(({ serviceId, state }) => serviceId === id && FAILED_STATES.includes(state));
    if (
      serviceTasks.length >= replicas &&
      !hasFailed &&
      serviceTasks.every(({ state }) => STARTING_OR_RUNNING.includes(state))
    ) {
      const effect = 'The tasks are starting. If this lasts for minutes, their image may be large or unreachable.';
      return [{ check: 'services', level: 'warning', saw: message, effect }];
    }
    const reason = serviceTasks.find(({ state, detail }) => state !== 'running' && detail)?.detail;
    return [
      {
        check: 'services',
        level: running === 0 ? 'trouble' : 'warning',
        saw: `${message}${reason ? `: ${reason}` : ''}`,
        effect: running === 0 ? `${name} is unavailable.` : 'The remaining tasks carry the load.',
      },
    ];
  });
}

/** A global service has no replica count to compare with, so only a failing task shows that a node lacks it. */
const checkGlobalServices = ({ services, members }: SwarmView): readonly SwarmFinding[] =>
  services.flatMap(({ name, mode, failure, updating }): readonly SwarmFinding[] => {
    if (mode !== 'global' || !failure || updating) return [];
    const { message, nextStep } = diagnose(failure, members);
    const saw = `the global service ${name} fails on ${failure.node ?? 'a node'}: ${message}`;
    return [{ check: 'services', level: 'warning', saw, remediations: [{ description: nextStep }] }];
  });

interface UnpinnedService {
  readonly service: ServiceView;
  readonly volumes: readonly string[];
  readonly member: Member;
  /** Other nodes that may have an earlier copy of the volumes. */
  readonly copies: readonly string[];
  /** The node with the data, or `NODE` for the operator to fill in when skep cannot tell which copy has it. */
  readonly dataOn: string;
}

/**
 * Unpinned services whose volumes are on a single node. A service with volumes on several nodes is skipped, since its
 * data is less critical or self-replicated. So are bind mounts: Docker does not start a task where the directory is
 * missing.
 */
export function unpinnedServices({ swarm, localData }: SwarmInspection): readonly UnpinnedService[] {
  const candidates = swarm.members.flatMap((member) =>
    leftBehind({ machine: null, member }, swarm).flatMap(({ service, data: sources }) => {
      const volumes = sources.filter((name) => !name.startsWith('/'));
      const copies = nodesWithOtherCopies(service, volumes, swarm, (node) => localData?.get(node));
      const dataOn = service.displaced?.from[0] ?? (copies.length > 0 ? 'NODE' : member.hostname);
      return volumes.length > 0 ? [{ service, volumes, member, copies, dataOn }] : [];
    }),
  );
  return candidates
    .filter(({ service }) => candidates.filter((other) => other.service.id === service.id).length === 1)
    .sort((a, b) => (a.service.name < b.service.name ? -1 : 1));
}

/** Reports services that run, or may be running, on a copy of their volumes that does not hold their data. */
function checkDisplacedData(inspection: SwarmInspection): readonly SwarmFinding[] {
  const displaced = displacedVolumeNotices(inspection.swarm, UNNAMED_CLUSTER).map(({ what, cure }): SwarmFinding => {
    const effect = 'The service may be running on an empty volume.';
    return { check: 'data', level: 'trouble', saw: what, effect, remediations: [{ description: cure }] };
  });
  const suspects = unpinnedServices(inspection).filter(
    ({ service, copies }) => !service.displaced && copies.length > 0,
  );
  const possible = suspects.map(({ service, volumes, member, copies, dataOn }): SwarmFinding => {
    const message = `${service.name} runs on ${member.hostname}, and ${formatList(volumes)} may also be on ${formatList(copies)}`;
    const effect = 'The service may have left its data there, and can move again after a failure or an update.';
    const remediation =
      'check which copy has the data, then pin the service to that node, also in its stack file if it has one';
    return {
      check: 'data',
      level: 'warning',
      saw: message,
      effect,
      remediations: [
        { description: remediation, command: REMEDIATION_COMMANDS.pinToNode(UNNAMED_CLUSTER, service.name, dataOn) },
      ],
    };
  });
  return [...displaced, ...possible];
}

function checkUnpinnedData(inspection: SwarmInspection): readonly SwarmFinding[] {
  const unpinned = unpinnedServices(inspection).filter(
    ({ service, copies }) => !service.displaced && copies.length === 0,
  );
  const [first] = unpinned;
  if (!first) return [];
  const descriptions = unpinned.map(
    ({ service, volumes, member }) => `${service.name} (${formatList(volumes)} on ${member.hostname})`,
  );
  const isSingle = unpinned.length === 1;
  const hasStackServices = unpinned.some(({ service }) => 'com.docker.stack.namespace' in service.labels);
  return [
    {
      check: 'data',
      level: 'warning',
      saw: `${descriptions.join(', ')} may be rescheduled to another server without ${isSingle ? 'its' : 'their'} data`,
      effect: `After a failure or an update, ${isSingle ? 'the service' : 'the services'} can start with empty volumes. The data stays on the original node.`,
      remediations: [
        ...unpinned.map(({ service, member }, i) => ({
          description:
            i > 0
              ? ''
              : `pin ${isSingle ? 'the service' : 'each service'} to the node with its data (no tasks restart)`,
          command: REMEDIATION_COMMANDS.pinToNode(UNNAMED_CLUSTER, service.name, member.hostname),
        })),
        ...(hasStackServices
          ? [
              {
                description:
                  'add the same constraint to deploy.placement.constraints in the stack file, or the next deployment removes it',
              },
            ]
          : []),
      ],
    },
  ];
}
