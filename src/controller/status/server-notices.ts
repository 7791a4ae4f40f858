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
      ? 'together, the managers among them would take the quorum of the swarm with them'
      : 'nothing drains them before';
  const named = list(shown, ({ what }) => what && `at ${what}`);
  const what = `these servers restart by themselves after updates, and ${danger}: ${named}`;
  return [{ kind: 'RebootsByItself', what, cure: onEach(shown, ON_SERVER.keepFromRestarting) }];
}

function engineMayRestart(shown: readonly MachineCondition[]): readonly Notice[] {
  if (shown.length === 0) return [];
  const packages = [...new Set(shown.flatMap(({ sign }) => sign.what.split(' ')))].join(' ');
  const what = `unattended-upgrades may upgrade and so restart Docker on these servers, all in the same night: ${list(shown)}`;
  const cure = `run on each: ${ON_SERVER.keepFromUpgrades(packages)}; or declare spec.engine.version, and skep upgrades one after the other`;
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
  const still = vain.length > 0 ? `; a restart did not help ${list(vain)}` : '';
  return [
    {
      kind: 'RebootNeeded',
      what: `these servers need a restart: ${named}${still}`,
      cure: rebootAdviceFor(first, cluster, record),
    },
  ];
}

/** skep reboots only servers that it did not create. */
function rebootAdviceFor({ machine: { id } }: MachineCondition, cluster: string, record: ClusterRecord | null): string {
  const spec = record?.spec.spec;
  if (!spec || !usesExistingMachines(spec.provider))
    return `one at a time: ${drain(id)}; restart it; ${REMEDIATION_COMMANDS.activate(id)}`;
  if (spec.care?.reboot === 'WhenNeeded')
    return `skep restarts them one after the other; at once: ${SKEP.reboot(cluster)}`;
  return `${SKEP.reboot(cluster)}; to have skep do that from now on: ${SKEP.update(cluster, 'spec.care.reboot', 'WhenNeeded')}`;
}

function updatesWait(shown: readonly MachineCondition[]): readonly Notice[] {
  if (shown.length === 0) return [];
  const what = `nothing installs security updates on these servers: ${list(shown, ({ what: count }) => `${count} wait`)}`;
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

const makeRoom = `make room: ${ON_SERVER.showDiskUse()} there shows what uses it`;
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
  InodesFull: ({ what }) => [`the disk with ${what || "Docker's data"} can hardly take more files`, makeRoom],
  DiskReadOnly: ({ what }, { id }) => [
    `its file system at ${what}, with Docker's data, can only be read`,
    `${drain(id)}; then see what is wrong with its disk`,
  ],
  DiskFails({ what }, machine) {
    const volumes = volumesOn(machine);
    const copy = volumes ? `copy what only lies there (${volumes}), then ` : '';
    return [`its disk ${what} fails`, `${copy}${drain(machine.id)}, and replace the disk`];
  },
  MemoryLow: ({ what }) => [
    what ? `its kernel ended ${what}, since no memory was left` : 'hardly any memory is left',
    'limit the memory of its services, or give it more',
  ],
  ClockOff: () => ['its clock differs from the others, and at an hour its certificate fails', ON_SERVER.setClock()],
  UnitFailed: ({ what }) => [`${what} failed there`, `${ON_SERVER.showUnit(what)} there says why`],
  ContainersOff: ({ what }) => [
    `${what.split(' ').join(', ')} ran there before skep stopped Docker, and cannot start again`,
    `${ON_SERVER.startContainers(what)} there says why`,
  ],
  CertificateEnds: ({ what }, { id }) => [
    `Docker has not renewed its certificate, which ends on ${what.slice(0, 10)}`,
    `${drain(id)}; then there: ${ON_SERVER.restartEngine()}; ${REMEDIATION_COMMANDS.activate(id)}`,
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
  return `run on each: ${[...systems].sort().map(command).join('; where there is dnf: ')}`;
}
