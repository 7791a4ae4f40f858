import { badInput, CliError } from '../../base/exit.ts';
import { NotReached } from '../../docker/not-reached.ts';
import { type CandidateServer, inspectServer } from '../../install/managers/inspect-server.ts';
import { routesIn } from '../../install/managers/routes.ts';
import type { ServerAccess } from '../../install/managers/server-scripts.ts';
import type { HostEntry } from '../../model/cluster-spec/hosts-schema.ts';
import { SKEP } from '../../model/commands.ts';
import { fingerprint, isSameHostKey, preferredHostKey, VERIFY_HOST_KEY_HINT } from '../../model/hosts/host-key.ts';
import {
  describeUnreachableServers,
  outageEvidenceOf,
  type UnreachableServer,
} from '../../model/hosts/unreachable-cause.ts';
import { MANAGERS } from '../../model/ids.ts';
import { filesOf } from '../../model/installed/file-set.ts';
import { runsOnManagers } from '../../model/installed/layout.ts';
import type { Paths } from '../../model/paths.ts';
import type { ServerEntry } from '../../providers/servers.ts';
import { printable } from '../../report/printable.ts';
import { specIn } from '../../spec-files/delivery/cluster-files.ts';
import { documentFor, type InitDeps } from './connect.ts';
import { type InitFacts, type Replacement, refusal } from './facts.ts';
import { readController, reasonTooOld, waitForFailover } from './installed-controller.ts';
import { describeLostQuorum, reasonNotLost } from './judge-lost-server.ts';

/** Gathers the evidence about the server that `--replace` names, before skep logs in to the new one. Changes nothing. */

interface Inspection {
  readonly cluster: Pick<InitFacts, 'name' | 'located' | 'ssh' | 'owner'>;
  /** The name of the lost server. */
  readonly name: string;
  /** The SSH destination of the new server. */
  readonly destination: string;
  readonly paths: Paths;
  readonly context: InitDeps;
}

/** Longer than ssh's own timeouts through a bastion, whose errors tell a dead server from a dead bastion. */
const LOGIN_TIMEOUT_MS = 60_000;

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
  return gatherEvidence(inspection, declared, access).finally(() => servers.close());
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
  const { survivors, unreachable, members } = hasWaited ? await findSurvivors(access, declared, name) : initial;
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
  const finished = { name, destination, unreachable, status: controller.status, pending: null };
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

/** Returns why the login failed, or null. */
function tryLogin({ servers, signal }: ServerAccess, id: string): Promise<UnreachableServer | null> {
  return servers.run(id, { script: 'true', limitMs: LOGIN_TIMEOUT_MS, asUser: true }, signal).then(
    () => null,
    (error: Error) => {
      signal.throwIfAborted();
      return { id, detail: error.message, ...(error instanceof NotReached && { silence: error.unreachableCause }) };
    },
  );
}

/** The other managers, and the swarm's nodes. Rejects if none of those managers has a quorum. */
async function findSurvivors(access: ServerAccess, declared: readonly HostEntry[], name: string) {
  const managers = declared.filter(({ pool }) => pool === MANAGERS);
  const others = managers.filter((entry) => entry.name !== name);
  const failures = await Promise.all(others.map((entry) => tryLogin(access, entry.name)));
  const survivors = others.filter((_, i) => failures[i] === null);
  const unreachable = failures.flatMap((failure) => failure ?? []);
  let members: CandidateServer['members'] = [];
  for (const survivor of survivors) if (members.length === 0) ({ members } = await inspectServer(access, survivor));
  if (members.length > 0) return { survivors, unreachable: unreachable.map(({ id }) => id), members };
  const includeLost = others.length < managers.length;
  throw refusal([describeLostQuorum(access.cluster, name, { responding: survivors.length, unreachable, includeLost })]);
}

/** The keys at the lost server's destination and at the new one's. Equal keys reveal one server under any alias. */
async function scanKeys({ cluster, destination, paths, context }: Inspection, lost: ServerEntry) {
  const entries = [lost.ssh, destination].map((ssh) => ({ name: ssh, ssh, hostKey: null, address: null }));
  const provider = await context.provider('hosts', cluster.owner, paths);
  const shown = await provider
    .hostKeys?.(documentFor(cluster, entries, paths), [...new Set([lost.ssh, destination])], context.signal)
    .finally(() => provider.close());
  return entries.map(({ name }) => shown?.find(({ machine }) => machine === name)?.key ?? null);
}

/** A changed key looks the same as an intercepted connection, so `--yes-i-know` does not answer this question. */
async function confirmHostKey(
  { cluster, name, context }: Inspection,
  key: string,
  recorded: string | null,
): Promise<void> {
  const replaced = recorded === null ? '' : `, instead of ${fingerprint(recorded)}`;
  context.print([
    printable(`The server at the address of ${name} has a new host key: ${fingerprint(key)}${replaced}`),
    VERIFY_HOST_KEY_HINT,
  ]);
  const answer = await context.confirm('Type yes to trust this key', 'yes');
  if (answer === 'confirmed') return;
  const hint =
    answer === 'no-terminal' ? ` In a script, first accept the key with: ${SKEP.trust(cluster.name, name)}` : '';
  throw new CliError(`The new host key was not accepted. Nothing was changed.${hint}`);
}
