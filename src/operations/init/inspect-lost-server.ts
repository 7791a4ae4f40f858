import { badInput } from '../../base/exit.ts';
import { FAILOVER } from '../../install/managers/find-copies.ts';
import { type CandidateServer, inspectServer } from '../../install/managers/inspect-server.ts';
import { routesIn } from '../../install/managers/routes.ts';
import type { ServerAccess } from '../../install/managers/server-scripts.ts';
import type { HostEntry } from '../../model/cluster-spec/hosts-schema.ts';
import { SKEP } from '../../model/commands.ts';
import { isSameHostKey, preferredHostKey } from '../../model/hosts/host-key.ts';
import { describeUnreachableServers, outageEvidenceOf } from '../../model/hosts/unreachable-cause.ts';
import { MANAGERS } from '../../model/ids.ts';
import { filesOf } from '../../model/installed/file-set.ts';
import { runsOnManagers } from '../../model/installed/layout.ts';
import { specIn } from '../../spec-files/delivery/cluster-files.ts';
import { documentFor } from './connect.ts';
import { type Replacement, refusal } from './facts.ts';
import { inspectOnlyManager } from './inspect-only-manager.ts';
import { readController, reasonTooOld, waitForFailover } from './installed-controller.ts';
import {
  describeLostQuorum,
  describeRetiringManager,
  describeUnsentExchange,
  isUnknown,
  reasonNotLost,
} from './judge-lost-server.ts';
import { confirmHostKey, type Inspection, scanKeys, tryLogin } from './probe-lost-server.ts';

/** Gathers the evidence about the server that `--replace` names, before skep logs in to the new one. Changes nothing. */

const WITHOUT_UPGRADE =
  'An upgrade needs every manager, so set spec.health.replace: true, and exchange the entry yourself: see docs/guides/hosts.md#add-and-remove-servers';

/** Rejects unless the server may be given up, or an earlier run has already sent the exchange to the controller. */
export async function inspectLostServer(inspection: Inspection): Promise<Replacement> {
  const { cluster, name, paths, context } = inspection;
  const spec = cluster.located?.document.spec;
  if (!spec?.spec.hosts)
    throw badInput(`--replace needs the spec of ${cluster.name}, which ${paths.specs} does not have.`);
  if (!runsOnManagers(spec))
    throw refusal([
      `the controller of ${cluster.name} does not run on its managers: exchange the entry of ${name} in spec.hosts.machines yourself`,
    ]);
  const declared = spec.spec.hosts.machines;
  const others = declared.filter((entry) => entry.name !== name);
  const servers = await context.servers(documentFor(cluster, others, paths));
  const access = { cluster: cluster.name, servers, signal: context.signal };
  try {
    return (await inspectOnlyManager(inspection, access)) ?? (await gatherEvidence(inspection, declared, access));
  } finally {
    await servers.close();
  }
}

async function gatherEvidence(
  inspection: Inspection,
  declared: readonly HostEntry[],
  access: ServerAccess,
): Promise<Replacement> {
  const { cluster, name, destination, paths, context } = inspection;
  const local = declared.find((entry) => entry.name === name);
  const successor = declared.find((entry) => entry !== local && entry.ssh === destination);
  const unknownName = badInput(
    `--replace ${name}: spec.hosts.machines has no such entry (found: ${declared.map((entry) => entry.name).join(', ')})`,
  );
  if (!local && !successor) throw unknownName;
  if (local && successor)
    throw refusal([
      `${destination} is already in the spec as ${successor.name}. To remove ${name}, see docs/guides/hosts.md#add-and-remove-servers`,
    ]);

  const initial = await findSurvivors(access, declared, name);
  const hasWaited = await waitForFailover({ ...access, machines: initial.survivors }, name, context);
  // In the meantime, the swarm may have noticed the loss, or the server's return.
  let found = hasWaited ? await findSurvivors(access, declared, name) : initial;
  // A new Raft leader lists every node as unknown until its heartbeat arrives or is overdue.
  const deadline = context.clock.monotonic() + FAILOVER.timeoutMs;
  for (let polls = 0; isUnknown(found.members, name) && context.clock.monotonic() < deadline; polls++) {
    if (polls === 0) context.printStderr(`Waiting until the swarm knows whether ${name} is up.`);
    await context.clock.sleep(FAILOVER.pollMs, access.signal);
    found = await findSurvivors(access, declared, name);
  }
  const { survivors, unreachable, members } = found;
  const managers = { ...access, machines: survivors };
  const controller = await readController(managers, context);
  if (!controller) throw refusal([`no manager has a controller. To install it: ${SKEP.install(cluster.name)}`]);
  const tooOld = reasonTooOld(cluster.name, controller.version, local?.pool === MANAGERS ? WITHOUT_UPGRADE : undefined);
  if (tooOld) throw refusal([tooOld]);
  const files = filesOf(controller.fileSet);
  const route = routesIn(files).find((each) => each.name === name);
  // An interrupted run, or `skep trust`, has changed only the local entry.
  const sent = specIn(files, cluster.name, paths.specs)?.document.spec?.spec.hosts?.machines;
  const entry = sent?.find((each) => each.name === name) ?? local;
  const namesakes = members.filter((member) => member.name === name);
  if (!entry && !route && namesakes.length === 0) throw unknownName;
  const finished = { name, destination, unreachable, status: controller.status, pending: null, rebuild: null };
  if (!entry && namesakes.some(({ isReachableManager }) => isReachableManager))
    throw refusal([describeRetiringManager(cluster.name, name)]);
  if (!entry) return finished;

  const hostKey = entry.hostKey ?? preferredHostKey(route?.hostKeys ?? []);
  const lost = { name, ssh: entry.ssh, hostKey };
  access.servers.add(lost);
  const failure = await tryLogin(access, name);
  // The entry already describes the server that the operator has named.
  if (failure === null && entry.ssh === destination) return finished;
  const isAnswered = failure !== null && outageEvidenceOf(failure) === 'another';
  const [presented = null, ofNewServer = null] = isAnswered ? await scanKeys(inspection, lost) : [];
  const isPresented = (key: string | null | undefined): boolean =>
    Boolean(key && presented && isSameHostKey(key, presented));
  const reason = reasonNotLost(cluster.name, {
    name,
    members: namesakes,
    failure: isPresented(hostKey) ? null : failure,
  });
  if (reason) throw refusal([reason]);

  const newKey = isPresented(ofNewServer) ? presented : null;
  if (newKey === null && entry.ssh === destination) throw refusal([`${destination}: ${failure?.detail}`]);
  if (newKey !== null && !isPresented((successor ?? local)?.hostKey)) await confirmHostKey(inspection, newKey, hostKey);
  const doubt = isAnswered && newKey === null ? describeUnreachableServers([failure], cluster.name).why : null;
  return { ...finished, pending: { entry, labels: namesakes[0]?.labels ?? {}, newKey, doubt } };
}

/** The other managers, and the swarm's nodes. Rejects if none of those managers has a quorum. */
async function findSurvivors(access: ServerAccess, declared: readonly HostEntry[], name: string) {
  const managers = declared.filter(({ pool }) => pool === MANAGERS);
  const others = managers.filter((entry) => entry.name !== name);
  const failures = await Promise.all(others.map((entry) => tryLogin(access, entry.name)));
  const survivors = others.filter((_, i) => failures[i] === null);
  const unreachable = failures.flatMap((failure) => failure ?? []);
  let members: CandidateServer['members'] = [];
  let workers = 0;
  for (const survivor of survivors) {
    if (members.length > 0) break;
    const server = await inspectServer(access, survivor);
    members = server.members;
    if (server.role === 'worker') workers++;
  }
  if (members.length > 0) return { survivors, unreachable: unreachable.map(({ id }) => id), members };
  if (workers > 0 && workers === managers.length) throw refusal([describeUnsentExchange(access.cluster, name)]);
  const includeLost = others.length < managers.length;
  throw refusal([describeLostQuorum(access.cluster, name, { responding: survivors.length, unreachable, includeLost })]);
}
