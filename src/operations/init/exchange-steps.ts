import { compareVersions } from '../../base/versions.ts';
import type { ClusterSpec } from '../../model/cluster-spec/schema.ts';
import { parseDestination } from '../../model/cluster-spec/ssh-destination.ts';
import { SKEP } from '../../model/commands.ts';
import { isBind } from '../../model/data/volumes.ts';
import { MANAGERS } from '../../model/ids.ts';
import { filesOf } from '../../model/installed/file-set.ts';
import { routesOf } from '../../model/sites/route.ts';
import { gitSourceIn } from '../../spec-files/delivery/git/source.ts';
import type { InstalledController } from './installed-controller.ts';

interface Exchange {
  readonly spec: ClusterSpec;
  /** The spec file, as the operator would type it. */
  readonly file: string;
  /** The name of the only manager. */
  readonly old: string;
  /** The SSH destination of its successor. */
  readonly destination: string;
  /** Null if it could not be read. */
  readonly controller: InstalledController | null;
}

/** An earlier controller gives up its manager before the successor can lead. */
const MIN_VERSION = '0.13.0';

/** The groups of services that share volumes. A move takes a whole group. */
function groupsOf(users: readonly (readonly string[])[]): readonly (readonly string[])[] {
  let groups: (readonly string[])[] = [];
  for (const names of users) {
    const joined = groups.filter((group) => group.some((name) => names.includes(name)));
    groups = [...groups.filter((group) => !joined.includes(group)), [...names, ...joined.flat()]];
  }
  return groups.map((group) => [...new Set(group)].sort()).sort();
}

/** The steps that remain to move a site from its running only manager to another server. Pure. */
export function describeExchange({ spec: document, file, old, destination, controller }: Exchange): string[] {
  const { metadata, spec } = document;
  const { status = null, version = null, fileSet } = controller ?? {};
  const git = fileSet && gitSourceIn(filesOf(fileSet));
  const cluster = metadata.name;
  const successor = spec.hosts?.machines.find(({ ssh }) => ssh === destination);
  const target = successor?.name ?? 'NEW';
  // An interrupted `skep init` may have added only its entry.
  const hasJoined = successor && (status?.nodes.some(({ name }) => name === target) ?? true);
  const used = (status?.volumes ?? []).filter(
    ({ node, state, users }) => node === old && users.length > 0 && (state === 'Bound' || state === 'Moving'),
  );
  const groups = status ? groupsOf(used.map(({ users }) => users)) : [['SERVICE']];
  const withBinds = groups.filter((group) =>
    used.some(({ name, users }) => isBind(name) && users.some((user) => group.includes(user))),
  );
  const services = groups.flatMap((group) => (withBinds.includes(group) ? [] : group.slice(0, 1)));
  const ssh = spec.hosts?.machines.find(({ name }) => name === old)?.ssh;
  const domain = ssh && routesOf(document).find(({ host }) => host === parseDestination(ssh).host)?.host;
  const steps = [
    compareVersions(version ?? '0', MIN_VERSION) < 0 && [
      `Upgrade the controller, which needs skep ${MIN_VERSION} for the handover:`,
      SKEP.install(cluster),
    ],
    !hasJoined && [
      successor ? `Finish adding ${target}:` : 'Add the new server. NEW stands for its host name below:',
      SKEP.init(destination, cluster),
    ],
    groups.length > 0 &&
      !spec.backups && ['Set up backups, through which the data moves:', SKEP.firstBackup(cluster, 'REPOSITORY')],
    services.length > 0 && [
      'Move each service that has data:',
      ...services.map((service) => SKEP.move(cluster, service, target)),
    ],
    withBinds.length > 0 && [
      `A move takes no bind mount, so back up these services, and restore them on ${target}, as the guide describes: ${withBinds.flat().join(', ')}`,
    ],
    domain && [
      `In ${file}, replace ${domain} with the IP address of ${old} in its field ssh, because that record is about to change:`,
      SKEP.push(cluster),
    ],
    [`Point your DNS records to ${target}, and wait for their TTL.`],
    [
      `In ${file}, delete the entry of ${old}, set pool: ${MANAGERS} in that of ${target}, and lower the count of the pool ${successor?.pool ?? 'workers'} by 1.`,
    ],
    // With git too, because only a push checks the successor first.
    ['Send the spec:', SKEP.push(cluster)],
    [`Commit that edit${git ? `, and push it to the branch ${git.branch}` : ', which colleagues and pipelines need'}.`],
    ['Leave both servers on until this command has succeeded:', SKEP.waitUntilReady(cluster)],
  ].flatMap((step) => (step ? [step] : []));
  return [
    `To move the site to ${destination} with all its data (docs/guides/bigger-server.md):`,
    ...steps.flatMap(([text, ...commands], i) => [`${i + 1}. ${text}`, ...commands.map((line) => `     ${line}`)]),
  ];
}
