import { join } from 'node:path';
import { CliError } from '../../base/exit.ts';
import { adoptedRecord, labellingSteps } from '../../controller/plan/lifecycle/adoption.ts';
import { onEach, runOnServer, type ScriptName } from '../../install/managers/server-scripts.ts';
import { surveyServers } from '../../install/managers/survey.ts';
import type { ClusterSpec } from '../../model/cluster-spec/schema.ts';
import { expand } from '../../model/desired.ts';
import { preferredHostKey } from '../../model/hosts/host-key.ts';
import { type ClusterName, MANAGERS, type MachineId } from '../../model/ids.ts';
import type { Paths } from '../../model/paths.ts';
import { LOG_ROTATION } from '../../model/swarm/log-rotation.ts';
import type { Provider } from '../../providers/provider.ts';
import type { ClusterRef } from '../../providers/refs.ts';
import { appendTo, changeSpec, changeText, type SpecEdit } from '../../spec-files/change-spec.ts';
import { findClusterSpec } from '../../spec-files/find-spec.ts';
import { checkSpec, saveSpec } from '../../spec-files/save-spec.ts';
import { adopt, initialPlanFacts } from '../adopt/adopt.ts';
import { changeLabels, observeOrThrow, valueOrThrow } from '../adopt/swarm-labels.ts';
import { documentFor, type InitDeps } from './connect.ts';
import { entryOf, getsLogRotation, type InitFacts, type PlacedServer } from './facts.ts';
import { setAsideLostSwarm } from './lost-swarm-state.ts';
import { type InitPlan, WORKERS } from './plan.ts';
import type { Promotion } from './promotion.ts';

/** The steps of `skep init` that come before the controller, or that it cannot perform. Each can be repeated. */

export interface InitRun {
  readonly facts: InitFacts;
  readonly plan: InitPlan;
  readonly paths: Paths;
  readonly context: InitDeps;
}

function documentOf({ facts, plan, paths }: InitRun) {
  const machines = plan.servers.map(({ name, route, hostKey, address }) => ({
    name,
    ssh: route.ssh,
    hostKey,
    address,
  }));
  return documentFor(facts, machines, paths);
}

async function withProvider(run: InitRun, use: (provider: Provider, ref: ClusterRef) => Promise<void>): Promise<void> {
  const { facts, paths, context } = run;
  const ref = { ...documentOf(run), cluster: facts.name as ClusterName };
  const provider = await context.provider('hosts', facts.owner, paths);
  provider.registerSpec?.(ref);
  await use(provider, ref).finally(() => provider.close());
}

async function runOnEach(
  run: InitRun,
  targets: readonly PlacedServer[],
  script: ScriptName,
  variablesOf: (server: PlacedServer) => Readonly<Record<string, string>>,
): Promise<void> {
  const servers = await run.context.servers(documentOf(run));
  const access = { cluster: run.facts.name, servers, signal: run.context.signal };
  await onEach(targets, (server) => runOnServer(access, server.name, script, variablesOf(server))).finally(() =>
    servers.close(),
  );
}

export const allowDocker = (run: InitRun, targets: readonly PlacedServer[]): Promise<void> =>
  runOnEach(run, targets, 'allow-docker', ({ route }) => ({ LOGIN: route.user }));

export const setOverlayMtu = (run: InitRun): Promise<void> =>
  runOnEach(run, run.plan.mtu.configured, 'set-mtu', (server) => ({
    MTU: String(run.plan.mtu.bytes),
    LOG_OPTIONS: getsLogRotation(server) ? JSON.stringify(LOG_ROTATION) : '',
  }));

export const installEngines = (run: InitRun, targets: readonly PlacedServer[]): Promise<void> =>
  withProvider(run, ({ bareServers }, { cluster }) =>
    onEach(targets, async ({ name }) => {
      if (!bareServers) throw new Error('this provider cannot install Docker');
      const { version, isManaged } = run.plan.engine;
      valueOrThrow(
        await bareServers.installEngine(cluster, name as MachineId, { version, isHeld: isManaged }, run.context.signal),
      );
    }),
  );

export const createSwarm = (run: InitRun, addressPools: readonly string[]): Promise<void> =>
  withProvider(run, async ({ swarm }, ref) => {
    const { located, replacement } = run.facts;
    await forgetLostSwarm(run);
    // Some options cannot be changed later.
    const declared = replacement?.rebuild ? located?.document.spec : null;
    const desired = expand(declared ?? ref.spec, { path: ref.path, line: 1, commit: null });
    const options = { ...desired.swarm, ...desired.swarmOptions, addressPools, isActive: true } as const;
    valueOrThrow(await swarm.init(ref, run.plan.servers[0].name as MachineId, options, run.context.signal));
  });

export const joinServers = (run: InitRun, targets: readonly PlacedServer[]): Promise<void> =>
  withProvider(run, ({ swarm }, ref) =>
    onEach(targets, async ({ name }) => {
      const via = run.plan.servers[0].name as MachineId;
      valueOrThrow(await swarm.join(ref, name as MachineId, via, run.context.signal));
    }),
  );

/** Runs `skep adopt`, whose question the operator has already answered. With `isDryRun`, only prints the spec. */
export async function adoptSwarm(run: InitRun, isDryRun: boolean): Promise<void> {
  const { facts, paths, context } = run;
  const { name, ssh } = facts;
  const changesFor = (spec: ClusterSpec) => editsOfAdoptedSpec(run, spec);
  const silent = { print() {}, printStderr() {}, async confirmSteps() {} };
  const destination = facts.manager.route.ssh;
  await adopt({ destination, ssh, name, isDryRun, includeStacks: false, confirmation: name, changesFor }, paths, {
    ...context,
    ...(!isDryRun && silent),
    openProvider: () => Promise.reject(new Error('only --stacks opens a managed cluster')),
  });
}

/** Does nothing unless the run rebuilds the cluster. */
async function forgetLostSwarm({ facts: { name, located, replacement }, paths }: InitRun): Promise<void> {
  const entry = replacement?.rebuild && (replacement.rebuild.lost ?? located?.document.spec?.spec.hosts?.machines[0]);
  if (entry) await setAsideLostSwarm(name, { entry, destination: replacement.destination }, paths);
}

/**
 * Labels the node of a rebuilt swarm, and stores the record. Unlike an adoption, it does not require that the swarm matches the
 * spec already: nothing runs there, and the controller applies the rest.
 */
export async function recordRebuiltSwarm(run: InitRun): Promise<void> {
  const { facts, paths, context } = run;
  const { name, owner } = facts;
  await forgetLostSwarm(run);
  const { file, document } = await findClusterSpec(name, paths);
  const spec = document.spec ?? checkSpec(file.shown, file.text, name);
  const desired = expand(spec, { path: file.shown, line: 1, commit: null });
  const ref = { cluster: name as ClusterName, spec, path: file.path };
  const provider = await context.provider('hosts', owner, paths);
  try {
    provider.registerSpec?.(ref);
    // Without a record, the provider refuses the server, and names its swarm.
    const [refused] = valueOrThrow(await provider.infrastructure.observe(ref, context.signal)).refused ?? [];
    const adopted = { ref: { ...ref, swarm: refused?.unkept ?? null }, desired };
    const swarm = valueOrThrow((await observeOrThrow(provider, adopted.ref, null, context)).swarm);
    if (swarm === null) throw new CliError(`The new swarm does not respond${refused ? `: ${refused.why}` : '.'}`);
    await changeLabels(provider, adopted, (observed) => labellingSteps(desired, observed), context);
    const record = adoptedRecord(desired, swarm, initialPlanFacts(owner, context), context.clock.now());
    valueOrThrow(await provider.records.swap(ref.cluster, null, record, context.signal));
  } finally {
    await provider.close();
  }
}

/** Gives every server a host key: the one that the operator saw, or else the one that the server reports. */
export async function editsOfAdoptedSpec(run: InitRun, generated: ClusterSpec): Promise<readonly SpecEdit[]> {
  const { facts, plan, paths, context } = run;
  const machines = generated.spec.hosts?.machines ?? [];
  const entries = new Map<string, object>(plan.servers.map((server) => [server.name, entryOf(server)]));
  // These members of an existing swarm are in known_hosts, and were not named in the command.
  const others = machines.filter(({ name, hostKey }) => hostKey === null && !entries.has(name));
  if (others.length > 0) {
    const servers = await context.servers({ spec: generated, path: join(paths.specs, `${facts.name}.yaml`) });
    const access = { cluster: facts.name, servers, signal: context.signal };
    const { reached } = await surveyServers(access, others).finally(() => servers.close());
    for (const { name, route } of reached) entries.set(name, { hostKey: preferredHostKey(route.hostKeys) });
  }
  return [
    ...(plan.engine.isManaged ? [{ path: 'spec.engine.version', value: plan.engine.version }] : []),
    ...machines.flatMap(({ name }, i) =>
      Object.entries(entries.get(name) ?? {}).map(([field, value]) => ({
        path: `spec.hosts.machines[${i}].${field}`,
        value,
      })),
    ),
  ];
}

function promotionEdits({ hosts, workers }: ClusterSpec['spec'], { worker, pool }: Promotion): readonly SpecEdit[] {
  const entry = hosts?.machines.findIndex(({ name }) => name === worker.name);
  return [
    { path: 'spec.managers.count', value: 3 },
    { path: `spec.workers[${workers.findIndex(({ name }) => name === pool)}].count`, value: 0 },
    { path: `spec.hosts.machines[${entry}].pool`, value: MANAGERS },
  ];
}

/** Adds the new servers to the spec, and raises the counts of their pools. */
export async function declareServers({ facts: { name }, plan, paths }: InitRun): Promise<void> {
  const { path, shown, text } = (await findClusterSpec(name, paths)).file;
  const { spec } = checkSpec(shown, text, name);
  const countOf = (pool: string): number => plan.added.filter((each) => each.pool === pool).length;
  const index = spec.workers.findIndex((pool) => pool.name === WORKERS);
  const count = spec.workers[index]?.count;
  const changes = [
    countOf(MANAGERS) > 0 && { path: 'spec.managers.count', value: spec.managers.count + countOf(MANAGERS) },
    // An autoscaled pool takes a server when it needs one.
    typeof count === 'number' && { path: `spec.workers[${index}].count`, value: count + countOf(WORKERS) },
  ].flatMap((change) => change || []);
  const { promotion, isPromoting } = plan;
  let after = changeText(text, name, promotion && isPromoting ? promotionEdits(spec, promotion) : changes).text;
  if (index < 0 && countOf(WORKERS) > 0)
    after = appendTo(after, name, 'spec.workers', [{ name: WORKERS, count: countOf(WORKERS) }]);
  const entries = plan.added.map(({ server, pool }) => ({ ...entryOf(server), pool }));
  await saveSpec({ path, shown, before: text, after: appendTo(after, name, 'spec.hosts.machines', entries), name });
}

/** Gives the lost server's entry to the new one, with its pool and zone. */
export async function exchangeEntry(run: InitRun, lost: string, successor: PlacedServer): Promise<void> {
  const { facts, paths } = run;
  const located = await findClusterSpec(facts.name, paths);
  const machines = located.document.spec?.spec.hosts?.machines ?? [];
  const rebuild = facts.replacement?.rebuild;
  // An earlier run may have exchanged the only entry, for a server that has been renamed since.
  const index = machines.findIndex(({ name, ssh }) =>
    rebuild?.isResumed ? ssh === successor.route.ssh : name === lost,
  );
  if (index < 0) throw new CliError(`${located.file.shown} has changed, and no longer has a valid entry for ${lost}.`);
  await forgetLostSwarm(run);
  const changes = Object.entries(entryOf(successor)).map(([field, value]) => ({
    path: `spec.hosts.machines[${index}].${field}`,
    value,
  }));
  await changeSpec(located, changes);
}
