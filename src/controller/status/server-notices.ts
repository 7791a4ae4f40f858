import { ON_SERVER, REMEDIATION_COMMANDS, SKEP, withName } from '../../model/commands.ts';
import { type HostCondition, type HostConditionName, hostConditionsOf } from '../../model/hosts/host-conditions.ts';
import { MANAGERS, type MachineId } from '../../model/ids.ts';
import { formatUtcTime } from '../../model/iso-time.ts';
import type { Machine, Observed } from '../../model/observed.ts';
import { usesExistingMachines } from '../../model/provider-traits.ts';
import type { ClusterRecord } from '../../model/record.ts';
import { isRebootFutile } from '../../model/restart.ts';
import type { ClusterStatus } from '../../model/status/status.ts';
import { majority } from '../../model/swarm/quorum.ts';
import { fullDisks } from '../plan/members/full-disks.ts';

type Notice = NonNullable<ClusterStatus['notices']>[number];

/** Maximum number of servers named in a message. */
const MAX_NAMES_LISTED = 5;

const drain = (node: string): string => SKEP.docker('NAME', `node update --availability drain ${node}`);

interface MachineCondition {
  readonly machine: Machine;
  readonly sign: HostCondition;
}

/** Notices for host conditions. Servers with the same condition share a notice, to limit their number. */
export function serverNotices(observed: Observed): readonly Notice[] {
  const { infrastructure, cluster, record } = observed;
  const machines = infrastructure.ok ? infrastructure.value.machines : [];
  const signs = hostConditionsOf(machines);
  const shown = machines.flatMap((machine) => (signs.get(machine.id) ?? []).map((sign) => ({ machine, sign })));
  const having = (name: HostConditionName): readonly MachineCondition[] =>
    shown.filter(({ sign }) => sign.sign === name);
  const managers = machines.filter(({ pool }) => pool === MANAGERS).length;
  const full = fullDiskNotices(observed);
  return [
    ...rebootsByItself(having('RebootsByItself'), managers),
    ...engineMayRestart(having('EngineMayRestart')),
    ...rebootNeeded(having('RebootNeeded'), cluster, record.ok ? record.value : null),
    ...updatesWait(having('UpdatesWait')),
    ...shown
      .filter(({ machine, sign }) => sign.sign !== 'DiskFull' || !full.has(diskOf(machine.id, sign.what)))
      .flatMap(unhealthyHostNotices),
    ...full.values(),
  ].map((notice) => ({ ...notice, cure: withName(notice.cure, cluster) }));
}

function rebootsByItself(shown: readonly MachineCondition[], managers: number): readonly Notice[] {
  if (shown.length === 0) return [];
  const lost = shown.filter(({ machine }) => machine.pool === MANAGERS).length;
  const danger =
    managers > 1 && managers - lost < majority(managers)
      ? 'the swarm would lose quorum if the managers among them rebooted together'
      : 'they are not drained first';
  const named = list(shown, ({ what }) => what && `at ${what}`);
  const what = `these servers reboot automatically after updates, and ${danger}: ${named}`;
  return [{ kind: 'RebootsByItself', what, cure: onEach(shown, ON_SERVER.keepFromRestarting) }];
}

function engineMayRestart(shown: readonly MachineCondition[]): readonly Notice[] {
  if (shown.length === 0) return [];
  const packages = [...new Set(shown.flatMap(({ sign }) => sign.what.split(' ')))].join(' ');
  const what = `unattended-upgrades may upgrade and restart Docker on all these servers on the same night: ${list(shown)}`;
  const cure = `run on each: ${ON_SERVER.keepFromUpgrades(packages)}; or set spec.engine.version so that skep upgrades them one at a time`;
  return [{ kind: 'EngineMayRestart', what, cure }];
}

function rebootNeeded(
  shown: readonly MachineCondition[],
  cluster: string,
  record: ClusterRecord | null,
): readonly Notice[] {
  const [first] = shown;
  if (!first) return [];
  const named = list(shown, ({ what, since }) => [since === undefined ? '' : `since ${day(since)}`, what].join(' '));
  const vain = shown.filter(({ machine, sign }) =>
    isRebootFutile(
      sign,
      record?.restarts?.find((restart) => restart.machine === machine.id),
    ),
  );
  const still = vain.length > 0 ? `; a reboot did not help ${list(vain)}` : '';
  return [
    {
      kind: 'RebootNeeded',
      what: `these servers need a reboot: ${named}${still}`,
      cure: rebootAdviceFor(first, cluster, record),
    },
  ];
}

/** skep reboots only servers that it did not create. */
function rebootAdviceFor({ machine: { id } }: MachineCondition, cluster: string, record: ClusterRecord | null): string {
  const spec = record?.spec.spec;
  if (!spec || !usesExistingMachines(spec.provider))
    return `one at a time: ${drain(id)}; reboot it; ${REMEDIATION_COMMANDS.activate(id)}`;
  if (spec.care?.reboot === 'WhenNeeded')
    return `skep reboots them one at a time; to start now: ${SKEP.reboot(cluster)}`;
  return `${SKEP.reboot(cluster)}; to enable automatic reboots: ${SKEP.update(cluster, 'spec.care.reboot', 'WhenNeeded')}`;
}

function updatesWait(shown: readonly MachineCondition[]): readonly Notice[] {
  if (shown.length === 0) return [];
  const what = `security updates are not installed automatically on these servers: ${list(shown, ({ what: count }) => `${count} pending`)}`;
  return [{ kind: 'UpdatesWait', what, cure: onEach(shown, ON_SERVER.installUpdates) }];
}

function unhealthyHostNotices({ machine, sign }: MachineCondition): readonly Notice[] {
  const judged = HOST_CONDITION_MESSAGES[sign.sign]?.(sign, machine);
  return judged ? [{ kind: 'HostSick', what: `${machine.id}: ${judged[0]}`, cure: judged[1] }] : [];
}

const diskOf = (machine: MachineId, imagesAt = ''): string => `${machine} ${imagesAt}`;

/** Disks that exceed the spec's usage threshold and have no image to prune, keyed by server and disk. */
function fullDiskNotices({ infrastructure, swarm, record, stacks = [] }: Observed): ReadonlyMap<string, Notice> {
  if (!infrastructure.ok || !swarm.ok || !record.ok || record.value === null) return new Map();
  const { spec } = record.value;
  const seen = { infrastructure: infrastructure.value, swarm: swarm.value, record: record.value, stacks };
  const stuck = fullDisks(spec, seen).filter(({ unneeded }) => unneeded.length === 0);
  return new Map(
    stuck.map(({ machine, disk: { volumes, imagesAt } }) => {
      const large = volumes.filter(({ size }) => size >= GB).sort((a, b) => b.size - a.size);
      const named = large
        .slice(0, MAX_NAMES_LISTED)
        .map(({ name, size }) => `${name} (about ${roughGigabytes(size)} GB)`);
      const why = named.length > 0 ? `; its largest volumes are ${named.join(', ')}` : '';
      const which = imagesAt === undefined ? 'its disk' : `the disk with ${imagesAt}`;
      const what = `${machine}: ${which} is more than ${spec.spec.care?.images?.above} full, and skep has no image to remove there${why}`;
      return [diskOf(machine, imagesAt), { kind: 'HostSick', what, cure: makeRoom }];
    }),
  );
}

const GB = 1_000_000_000;
/** Rounds to one significant digit, so that small changes do not produce a new notice each time. */
const roughGigabytes = (bytes: number): number => Number((bytes / GB).toPrecision(1));

const makeRoom = `free up disk space: ${ON_SERVER.showDiskUse()} on the server shows the usage`;
const volumesOn = ({ things }: Machine): string =>
  (things ?? [])
    .flatMap(({ kind, name }) => (kind === 'volume' ? [name] : []))
    .slice(0, MAX_NAMES_LISTED)
    .join(', ');

/** The problem description and the remediation for each host condition. */
const HOST_CONDITION_MESSAGES: Partial<
  Record<HostConditionName, (sign: HostCondition, machine: Machine) => readonly [string, string]>
> = {
  DiskFull: ({ what }) => [`the disk with ${what || "Docker's data"} is nearly full`, makeRoom],
  InodesFull: ({ what }) => [`the disk with ${what || "Docker's data"} is nearly out of inodes`, makeRoom],
  DiskReadOnly: ({ what }, { id }) => [
    `the file system at ${what}, which holds Docker's data, is read-only`,
    `${drain(id)}; then check the server's disk`,
  ],
  DiskFails({ what }, machine) {
    const volumes = volumesOn(machine);
    const copy = volumes ? `copy the data that exists only on this server (${volumes}), then ` : '';
    return [`disk ${what} is failing`, `${copy}${drain(machine.id)}, and replace the disk`];
  },
  MemoryLow: ({ what }) => [
    what ? `out of memory: the OOM killer terminated ${what}` : 'nearly out of memory',
    'set memory limits on the services, or add memory to the server',
  ],
  ClockOff: () => [
    'clock skew against the other nodes; at one hour of skew, its certificate is rejected',
    ON_SERVER.setClock(),
  ],
  UnitFailed: ({ what }) => [
    `systemd unit ${what} failed`,
    `${ON_SERVER.showUnit(what)} on the server shows the cause`,
  ],
  ContainersOff: ({ what }) => [
    `${what.split(' ').join(', ')} ran before skep stopped Docker and cannot be restarted`,
    `${ON_SERVER.startContainers(what)} on the server shows the cause`,
  ],
  CertificateEnds: ({ what }, { id }) => [
    `Docker has not renewed the node certificate, which expires on ${what.slice(0, 10)}`,
    `${drain(id)}; then on the server: ${ON_SERVER.restartEngine()}; ${REMEDIATION_COMMANDS.activate(id)}`,
  ],
};

const day = (ms: number): string => formatUtcTime(ms).slice(0, 10);

function list(shown: readonly MachineCondition[], more: (sign: HostCondition) => string = () => ''): string {
  const named = shown.slice(0, MAX_NAMES_LISTED).map(({ machine, sign }) => {
    const said = more(sign).trim();
    return said ? `${machine.id} (${said})` : machine.id;
  });
  return [...named, ...(shown.length > MAX_NAMES_LISTED ? [`${shown.length - MAX_NAMES_LISTED} more`] : [])].join(', ');
}

/** The command for each package manager that these servers use. */
function onEach(shown: readonly MachineCondition[], command: (system: 'apt' | 'dnf') => string): string {
  const systems = new Set(shown.map(({ sign }) => sign.system ?? 'apt'));
  return `run on each: ${[...systems].sort().map(command).join('; on servers with dnf: ')}`;
}
