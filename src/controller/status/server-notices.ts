import { ON_SERVER, REMEDIATION_COMMANDS, SKEP } from '../../model/commands.ts';
import { type Advice, commandStep, type NextStep, prefixed, remediedBy, safestFirst } from '../../model/diagnosis.ts';
import { type HostCondition, type HostConditionName, hostConditionsOf } from '../../model/hosts/host-conditions.ts';
import { MANAGERS, type MachineId } from '../../model/ids.ts';
import { formatUtcTime } from '../../model/iso-time.ts';
import type { Machine, Observed } from '../../model/observed.ts';
import { nodeSubject } from '../../model/problems/subject.ts';
import { usesExistingMachines } from '../../model/provider-traits.ts';
import type { ClusterRecord } from '../../model/record.ts';
import { isRebootFutile } from '../../model/restart.ts';
import type { Notice } from '../../model/status/status.ts';
import { majority } from '../../model/swarm/quorum.ts';
import { fullDisks } from '../plan/members/full-disks.ts';

/** Maximum number of servers named in a message. */
const MAX_NAMES_LISTED = 5;

const drainCommand = (cluster: string, node: string): string =>
  SKEP.docker(cluster, `node update --availability drain ${node}`);

interface MachineCondition {
  readonly machine: Machine;
  readonly condition: HostCondition;
}

/** Notices for host conditions. Servers with the same condition share a notice, to limit their number. */
export function serverNotices(observed: Observed): readonly Notice[] {
  const { infrastructure, cluster, record } = observed;
  const machines = infrastructure.ok ? infrastructure.value.machines : [];
  const conditionsByMachine = hostConditionsOf(machines);
  const conditions = machines.flatMap((machine) =>
    (conditionsByMachine.get(machine.id) ?? []).map((condition) => ({ machine, condition })),
  );
  const withCondition = (name: HostConditionName): readonly MachineCondition[] =>
    conditions.filter(({ condition }) => condition.sign === name);
  const managers = machines.filter(({ pool }) => pool === MANAGERS).length;
  const fullDiskByKey = fullDiskNotices(observed);
  return [
    ...automaticRebootNotices(withCondition('RebootsByItself'), managers),
    ...engineRestartNotices(withCondition('EngineMayRestart')),
    ...rebootNeededNotices(
      withCondition('RebootNeeded'),
      withCondition('RebootBarred'),
      cluster,
      record.ok ? record.value : null,
    ),
    ...pendingUpdateNotices(withCondition('UpdatesWait')),
    ...conditions
      .filter(
        ({ machine, condition }) =>
          condition.sign !== 'DiskFull' || !fullDiskByKey.has(diskKeyOf(machine.id, condition.what)),
      )
      .flatMap((condition) => unhealthyHostNotices(cluster, condition)),
    ...fullDiskByKey.values(),
  ];
}

function automaticRebootNotices(conditions: readonly MachineCondition[], managers: number): readonly Notice[] {
  if (conditions.length === 0) return [];
  const affectedManagers = conditions.filter(({ machine }) => machine.pool === MANAGERS).length;
  const risk =
    managers > 1 && managers - affectedManagers < majority(managers)
      ? 'the swarm would lose quorum if the managers among them rebooted together'
      : 'they are not drained first';
  const names = listServers(conditions, ({ what }) => what && `at ${what}`);
  const message = `these servers reboot automatically after updates, and ${risk}: ${names}`;
  return [
    {
      kind: 'RebootsByItself',
      what: message,
      ...remediedBy(...commandForEachServer(conditions, ON_SERVER.disableAutoReboot)),
    },
  ];
}

function engineRestartNotices(conditions: readonly MachineCondition[]): readonly Notice[] {
  if (conditions.length === 0) return [];
  const packages = [...new Set(conditions.flatMap(({ condition }) => condition.what.split(' ')))].join(' ');
  const message = `unattended-upgrades may upgrade and restart Docker on all these servers on the same night: ${listServers(conditions)}`;
  const advice = remediedBy(
    commandStep('run on each: ', ON_SERVER.holdPackages(packages)),
    'or set spec.engine.version so that skep upgrades them one at a time',
  );
  return [{ kind: 'EngineMayRestart', what: message, ...advice }];
}

/** @param blockers the reasons why servers might not boot again. They precede the advice to reboot */
function rebootNeededNotices(
  conditions: readonly MachineCondition[],
  blockers: readonly MachineCondition[],
  cluster: string,
  record: ClusterRecord | null,
): readonly Notice[] {
  const [first] = conditions;
  if (!first) return [];
  const names = listServers(conditions, ({ what, since }) =>
    [since === undefined ? '' : `since ${formatDay(since)}`, what].filter(Boolean).join(': '),
  );
  const ineffective = conditions.filter(({ machine, condition }) =>
    isRebootFutile(
      condition,
      record?.restarts?.find((restart) => restart.machine === machine.id),
    ),
  );
  const suffix = ineffective.length > 0 ? `; a reboot did not help ${listServers(ineffective)}` : '';
  const risk = blockers.length > 0 ? `; these might not boot again: ${listServers(blockers, ({ what }) => what)}` : '';
  const precaution = blockers.length > 0 ? 'first make sure that each server can boot; then ' : '';
  return [
    {
      kind: 'RebootNeeded',
      what: `these servers need a reboot: ${names}${suffix}${risk}`,
      ...remediedBy(...prefixed(precaution, safestFirst(...rebootAdviceFor(first, cluster, record)))),
    },
  ];
}

/** skep reboots only servers that it did not create. */
function rebootAdviceFor(
  { machine: { id } }: MachineCondition,
  cluster: string,
  record: ClusterRecord | null,
): readonly Advice[] {
  const spec = record?.spec.spec;
  if (!spec || !usesExistingMachines(spec.provider))
    return [
      commandStep(
        'services with data on a server are down during its reboot. One at a time: ',
        drainCommand(cluster, id),
      ),
      'reboot it',
      commandStep('', REMEDIATION_COMMANDS.activate(cluster, id)),
    ];
  if (spec.care?.reboot === 'WhenNeeded')
    return [commandStep('skep reboots them one at a time; to start now: ', SKEP.reboot(cluster))];
  return [
    commandStep('', SKEP.reboot(cluster)),
    commandStep('to enable automatic reboots: ', SKEP.update(cluster, 'spec.care.reboot', 'WhenNeeded')),
  ];
}

function pendingUpdateNotices(conditions: readonly MachineCondition[]): readonly Notice[] {
  if (conditions.length === 0) return [];
  const message = `security updates are not installed automatically on these servers: ${listServers(conditions, ({ what: count }) => `${count} pending`)}`;
  return [
    {
      kind: 'UpdatesWait',
      what: message,
      ...remediedBy(...commandForEachServer(conditions, ON_SERVER.installUpdates)),
    },
  ];
}

function unhealthyHostNotices(cluster: string, { machine, condition }: MachineCondition): readonly Notice[] {
  const messages = HOST_CONDITION_MESSAGES[condition.sign]?.(condition, machine, cluster);
  if (!messages) return [];
  const [what, ...advice] = messages;
  return [{ ...unhealthyHost(machine.id, condition.sign), what: `${machine.id}: ${what}`, ...remediedBy(...advice) }];
}

const unhealthyHost = (machine: MachineId, condition: HostConditionName) =>
  ({ kind: 'HostSick', subject: nodeSubject(machine), condition }) as const;

const diskKeyOf = (machine: MachineId, imagesAt = ''): string => `${machine} ${imagesAt}`;

/** Disks that exceed the spec's usage threshold and have no image to prune, keyed by server and disk. */
function fullDiskNotices({ infrastructure, swarm, record, stacks = [] }: Observed): ReadonlyMap<string, Notice> {
  if (!infrastructure.ok || !swarm.ok || !record.ok || record.value === null) return new Map();
  const { spec } = record.value;
  const state = { infrastructure: infrastructure.value, swarm: swarm.value, record: record.value, stacks };
  const unprunable = fullDisks(spec, state).filter(({ unneeded }) => unneeded.length === 0);
  return new Map(
    unprunable.map(({ machine, disk: { volumes, imagesAt } }) => {
      const largeVolumes = volumes.filter(({ size }) => size >= GB).sort((a, b) => b.size - a.size);
      const names = largeVolumes
        .slice(0, MAX_NAMES_LISTED)
        .map(({ name, size }) => `${name} (about ${roughGigabytes(size)} GB)`);
      const suffix = names.length > 0 ? `; its largest volumes are ${names.join(', ')}` : '';
      const diskName = imagesAt === undefined ? 'its disk' : `the disk with ${imagesAt}`;
      const message = `${machine}: ${diskName} is more than ${spec.spec.care?.images?.above} full, and skep has no image to remove there${suffix}`;
      return [
        diskKeyOf(machine, imagesAt),
        { ...unhealthyHost(machine, 'DiskFull'), what: message, ...remediedBy(FREE_DISK_SPACE_ADVICE) },
      ];
    }),
  );
}

const GB = 1_000_000_000;
/** Rounds to one significant digit, so that small changes do not produce a new notice each time. */
const roughGigabytes = (bytes: number): number => Number((bytes / GB).toPrecision(1));

const FREE_DISK_SPACE_ADVICE = commandStep(
  'free up disk space: ',
  ON_SERVER.showDiskUse(),
  " on the server shows images and volumes, but not container logs, which are in containers/ below Docker's data directory",
);
const volumesOn = ({ localData }: Machine): string =>
  (localData ?? [])
    .flatMap(({ kind, name }) => (kind === 'volume' ? [name] : []))
    .slice(0, MAX_NAMES_LISTED)
    .join(', ');

/** The problem description and the remediation for each host condition. */
const HOST_CONDITION_MESSAGES: Partial<
  Record<
    HostConditionName,
    (condition: HostCondition, machine: Machine, cluster: string) => readonly [what: string, ...advice: Advice[]]
  >
> = {
  DiskFull: ({ what }) => [`the disk with ${what || "Docker's data"} is nearly full`, FREE_DISK_SPACE_ADVICE],
  InodesFull: ({ what }) => [
    `the disk with ${what || "Docker's data"} is nearly out of inodes`,
    FREE_DISK_SPACE_ADVICE,
  ],
  DiskReadOnly: ({ what }, { id }, cluster) => [
    `the file system at ${what} is read-only, as happens after a disk or file system error`,
    commandStep('', drainCommand(cluster, id)),
    "then check the server's disk, and reboot the server so that fsck repairs the file system",
  ],
  FileSystemErrors: ({ what }, { id }, cluster) => [
    `the kernel has found errors in the ext4 file system at ${what}`,
    commandStep('', drainCommand(cluster, id)),
    "then check the server's disk, and reboot the server so that fsck repairs the file system",
  ],
  HostChecksFail: (_, { id }, cluster) => [
    'Docker responds, but no command runs there over SSH, so the state of the server and its tasks is unknown',
    "check the server's console for a failed root file system, or exhausted memory or processes",
    commandStep('to move its tasks meanwhile: ', drainCommand(cluster, id)),
  ],
  DiskFails({ what }, machine, cluster) {
    const volumes = volumesOn(machine);
    const copy = volumes ? `copy the data that exists only on this server (${volumes}), then ` : '';
    return [`disk ${what} is failing`, commandStep(copy, drainCommand(cluster, machine.id), ', and replace the disk')];
  },
  MemoryLow: ({ what }) => [
    what ? `out of memory: the OOM killer terminated ${what}` : 'nearly out of memory',
    'set memory limits on the services, or add memory to the server',
  ],
  ClockOff: () => [
    'clock skew against the other nodes; at one hour of skew, its certificate is rejected',
    commandStep('', ON_SERVER.enableNtp()),
  ],
  UnitFailed: ({ what }) => [
    `systemd unit ${what} failed`,
    commandStep('', ON_SERVER.showUnit(what), ' on the server shows the cause'),
  ],
  ContainersOff: ({ what }) => [
    `${what.split(' ').join(', ')} ran before skep stopped Docker and cannot be restarted`,
    commandStep('', ON_SERVER.startContainers(what), ' on the server shows the cause'),
  ],
  CertificateEnds: ({ what }, { id }, cluster) => [
    `Docker has not renewed the node certificate, which expires on ${what.slice(0, 10)}`,
    commandStep('', drainCommand(cluster, id)),
    commandStep('then on the server: ', ON_SERVER.restartEngine()),
    commandStep('', REMEDIATION_COMMANDS.activate(cluster, id)),
  ],
};

const formatDay = (ms: number): string => formatUtcTime(ms).slice(0, 10);

function listServers(
  conditions: readonly MachineCondition[],
  detailOf: (condition: HostCondition) => string = () => '',
): string {
  const names = conditions.slice(0, MAX_NAMES_LISTED).map(({ machine, condition }) => {
    const detail = detailOf(condition).trim();
    return detail ? `${machine.id} (${detail})` : machine.id;
  });
  return [
    ...names,
    ...(conditions.length > MAX_NAMES_LISTED ? [`${conditions.length - MAX_NAMES_LISTED} more`] : []),
  ].join(', ');
}

/** The command for each package manager that these servers use. */
function commandForEachServer(
  conditions: readonly MachineCondition[],
  command: (system: 'apt' | 'dnf') => string,
): readonly NextStep[] {
  const systems = new Set(conditions.map(({ condition }) => condition.system ?? 'apt'));
  return [...systems]
    .sort()
    .map((system, i) => commandStep(i === 0 ? 'run on each: ' : 'on servers with dnf: ', command(system)));
}
