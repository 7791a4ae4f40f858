import { planCluster } from '../controller/plan/plan-cluster.ts';
import type { ClusterName } from '../model/ids.ts';
import { createActs } from '../providers/simulated/actions.ts';
import { isBusyLooping } from './busy-loop.ts';
import { DEFAULTS } from './controller.ts';
import { type Controllers, createControllers } from './controllers.ts';
import { checkInvariants } from './invariants/all.ts';
import { type MachineFailureEvent, type Performed, performOnMachines, type WorldActions } from './machine-failures.ts';
import { clusterOf, type Scenario, type ScenarioEvent } from './scenario.ts';
import { runUntilSettled } from './settle.ts';
import { createSimulatedSpecs, type SimulatedSpecs } from './simulated-specs.ts';
import { createSimulation, OWNER, type PlannerFunction, type Simulation } from './simulation.ts';
import type { Trace, Violation } from './trace.ts';

/** Time advances in steps of this length. After each, the simulation checks for a busy loop. */
const STEP_MS = 5_000;

/** Secrets that a daemon.json may hold. Every output is searched for them. */
export const SECRETS = ['hunter2-proxy-password', 'hunter2-splunk-token'] as const;

export interface ScenarioResult {
  readonly story: Scenario;
  readonly trace: Trace;
  readonly broken: readonly Violation[];
  /** How often each fault was injected into each kind of call. */
  readonly met: ReadonlyMap<string, number>;
}

/** The environment in which a scenario runs. */
export interface ScenarioContext {
  readonly story: Scenario;
  readonly sim: Simulation;
  readonly crew: Controllers;
  readonly documents: SimulatedSpecs;
  readonly acts: WorldActions;
}

/** Events that need no simulated users, and so also occur in `skep simulate`. */
type OwnKind =
  | MachineFailureEvent['kind']
  | Parameters<Controllers['perform']>[0]['kind']
  | 'edit'
  | 'deploy'
  | 'change-leader'
  | 'rotate-root'
  | 'fault';
type UserEvent = Exclude<ScenarioEvent, { kind: OwnKind }>;

/** The simulated users of the cluster. */
export interface SimulatedUsers {
  /** Called before any controller starts. */
  prepare(): Promise<void>;
  /** Called when the controllers have started. */
  begin(): Promise<void>;
  perform(cluster: ClusterName, act: UserEvent): Promise<Performed>;
  end(): Promise<void>;
}

/**
 * Runs a scenario, waits without faults until everything settles, then checks the invariants.
 * @param onBegin receives the simulation for read-only observation
 */
export async function runStory(
  story: Scenario,
  plan: PlannerFunction = planCluster,
  onBegin: (sim: Simulation) => void = () => {},
  createPeople?: (stage: ScenarioContext) => SimulatedUsers,
): Promise<ScenarioResult> {
  const sim = createSimulation(story.seed, withMinRecheckDelay(plan, story.leastRecheckMs ?? 0), {
    hasHosts: story.hosts !== undefined,
    hasPeople: story.operator !== undefined,
  });
  onBegin(sim);
  const crew = createControllers(sim);
  const documents = createSimulatedSpecs(sim, story.files, story.folder ?? null);
  const acts = createActs(sim.worlds);
  /** Pending undo actions, with their due times. */
  const undoings: { readonly at: number; readonly undo: () => Promise<unknown>; readonly what: string }[] = [];
  const stage = { story, sim, crew, documents, acts };
  const people = createPeople?.(stage);
  await people?.prepare();
  crew.start();
  await people?.begin();
  const passed = (): number => sim.clock.monotonic();
  const note = (what: string): void => sim.note({ kind: 'act', at: passed(), what });

  async function pass(at: number): Promise<void> {
    while (passed() < at && !isBusyLooping(sim.entries, passed())) {
      await sim.clock.step(Math.min(STEP_MS, at - passed()));
    }
  }

  async function until(at: number): Promise<void> {
    for (;;) {
      const due = undoings.filter((one) => one.at <= at).sort((a, b) => a.at - b.at)[0];
      if (!due) break;
      undoings.splice(undoings.indexOf(due), 1);
      await pass(due.at);
      note(`undone: ${due.what}`);
      await due.undo();
    }
    await pass(at);
  }

  for (const { at, what } of story.events) {
    await until(at);
    const { what: said, undo, afterMs } = await perform(stage, what, people);
    sim.note({ kind: 'act', at: passed(), action: what.kind, what: said });
    if (undo && afterMs != null) undoings.push({ at: passed() + afterMs, undo, what: said });
  }
  await until(story.quietAt);
  sim.faults.clear();
  sim.boots.left = 0;
  sim.joins.left = 0;
  await until(undoings.reduce((last, { at }) => Math.max(last, at), passed()));
  note('no more faults are injected');
  await until(crew.allWell());
  const end = await runUntilSettled(sim, documents, story.patienceMs);
  await people?.end();
  crew.end();
  const trace: Trace = {
    entries: sim.entries,
    owner: OWNER,
    secrets: SECRETS,
    graceMs: DEFAULTS.deletionGraceMs,
    maxDeletions: DEFAULTS.maxDeletions,
    end,
  };
  return { story, trace, broken: checkInvariants(trace), met: sim.met };
}

const withMinRecheckDelay =
  (plan: PlannerFunction, leastMs: number): PlannerFunction =>
  (...seen) => {
    const decided = plan(...seen);
    const waits = decided.waits.map((w) => (w.recheckMs < leastMs ? { ...w, recheckMs: leastMs } : w));
    const stacks = decided.stacks?.map((one) =>
      one.recheckMs === null ? one : { ...one, recheckMs: Math.max(one.recheckMs, leastMs) },
    );
    return leastMs === 0 ? decided : { ...decided, waits, ...(stacks && { stacks }) };
  };

async function perform(
  { story, sim, crew, documents, acts }: ScenarioContext,
  act: ScenarioEvent,
  people?: SimulatedUsers,
): Promise<Performed> {
  const name = clusterOf(story, act.cluster) as ClusterName;
  switch (act.kind) {
    case 'kill':
    case 'stop':
    case 'destroy':
    case 'announce':
    case 'freeze':
    case 'cut':
    case 'zone':
    case 'restart-all':
    case 'boots':
    case 'joins':
    case 'lock':
    case 'expire':
    case 'infrastructure':
      return performOnMachines(sim, acts, name, act);
    case 'edit':
      documents.set(`${name}.yaml`, act.text);
      return { what: `${name}.yaml is changed` };
    case 'deploy':
      await acts.deployService(name, act.service);
      return { what: `${name}: service ${act.service.name} is deployed, ${act.service.replicas} tasks` };
    case 'change-leader':
      await acts.changeLeader(name);
      return { what: `${name}: the Raft leader changes` };
    case 'rotate-root':
      await acts.rotateRoot(name, act.ms);
      return { what: `${name}: an operator rotates the root certificate` };
    case 'die':
    case 'suspend':
    case 'second-controller':
    case 'lease-gone':
    case 'move-folder':
      return crew.perform(act);
    case 'fault':
      sim.faults.add(act.fault);
      return { what: `next ${act.fault.calls} × ${act.fault.on}: ${act.fault.how}` };
    default:
      if (!people) throw new Error(`no simulated user handles ${act.kind}`);
      return people.perform(name, act);
  }
}
