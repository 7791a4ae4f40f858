import { planCluster } from '../controller/plan/plan-cluster.ts';
import type { ClusterName } from '../model/ids.ts';
import { createActions } from '../providers/simulated/actions.ts';
import { isBusyLooping } from './busy-loop.ts';
import { DEFAULTS } from './controller.ts';
import { type Controllers, createControllers } from './controllers.ts';
import { checkInvariants } from './invariants/all.ts';
import {
  type EventOutcome,
  type MachineFailureEvent,
  performOnMachines,
  type WorldActions,
} from './machine-failures.ts';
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
  readonly scenario: Scenario;
  readonly trace: Trace;
  readonly broken: readonly Violation[];
  /** How often each fault was injected into each kind of call. */
  readonly injectedFaults: ReadonlyMap<string, number>;
}

/** The environment in which a scenario runs. */
export interface ScenarioContext {
  readonly scenario: Scenario;
  readonly sim: Simulation;
  readonly controllers: Controllers;
  readonly documents: SimulatedSpecs;
  readonly actions: WorldActions;
}

/** Events that need no simulated users, and so also occur in `skep simulate`. */
type BuiltInKind =
  | MachineFailureEvent['kind']
  | Parameters<Controllers['perform']>[0]['kind']
  | 'edit'
  | 'deploy'
  | 'change-leader'
  | 'rotate-root'
  | 'fault';
type UserEvent = Exclude<ScenarioEvent, { kind: BuiltInKind }>;

/** The simulated users of the cluster. */
export interface SimulatedUsers {
  /** Called before any controller starts. */
  prepare(): Promise<void>;
  /** Called when the controllers have started. */
  begin(): Promise<void>;
  perform(cluster: ClusterName, event: UserEvent): Promise<EventOutcome>;
  end(): Promise<void>;
}

/**
 * Runs a scenario, waits without faults until everything settles, then checks the invariants.
 * @param onStart receives the simulation for read-only observation
 */
export async function runScenario(
  scenario: Scenario,
  plan: PlannerFunction = planCluster,
  onStart: (sim: Simulation) => void = () => {},
  createUsers?: (context: ScenarioContext) => SimulatedUsers,
): Promise<ScenarioResult> {
  const sim = createSimulation(scenario.seed, withMinRecheckDelay(plan, scenario.leastRecheckMs ?? 0), {
    idleMs: scenario.idleMs ?? 0,
    hasHosts: scenario.hosts !== undefined,
    hasPeople: scenario.operator !== undefined || scenario.hasRollbacks === true,
  });
  onStart(sim);
  const controllers = createControllers(sim);
  const documents = createSimulatedSpecs(sim, scenario.files, scenario.folder ?? null);
  const actions = createActions(sim.worlds);
  /** Pending undo actions, with their due times. */
  const pendingUndos: { readonly at: number; readonly undo: () => Promise<unknown>; readonly what: string }[] = [];
  const context = { scenario, sim, controllers, documents, actions };
  const users = createUsers?.(context);
  await users?.prepare();
  controllers.start();
  await users?.begin();
  const elapsed = (): number => sim.clock.monotonic();
  const traceAction = (what: string): void => sim.record({ kind: 'act', at: elapsed(), what });

  async function advanceTo(at: number): Promise<void> {
    while (elapsed() < at && !isBusyLooping(sim.entries, elapsed())) {
      await sim.clock.step(Math.min(STEP_MS, at - elapsed()));
    }
  }

  async function runUntil(at: number): Promise<void> {
    for (;;) {
      const due = pendingUndos.filter((pending) => pending.at <= at).sort((a, b) => a.at - b.at)[0];
      if (!due) break;
      pendingUndos.splice(pendingUndos.indexOf(due), 1);
      await advanceTo(due.at);
      traceAction(`undone: ${due.what}`);
      await due.undo();
    }
    await advanceTo(at);
  }

  for (const { at, what } of scenario.events) {
    await runUntil(at);
    const { what: description, undo, afterMs } = await perform(context, what, users);
    sim.record({ kind: 'act', at: elapsed(), action: what.kind, what: description });
    if (undo && afterMs != null) pendingUndos.push({ at: elapsed() + afterMs, undo, what: description });
  }
  await runUntil(scenario.quietAt);
  sim.faults.clear();
  sim.boots.left = 0;
  sim.joins.left = 0;
  await runUntil(pendingUndos.reduce((last, { at }) => Math.max(last, at), elapsed()));
  traceAction('no more faults are injected');
  await runUntil(controllers.recoverAll());
  const end = await runUntilSettled(sim, documents, scenario.patienceMs);
  await users?.end();
  controllers.stop();
  const trace: Trace = {
    entries: sim.entries,
    owner: OWNER,
    secrets: SECRETS,
    graceMs: DEFAULTS.deletionGraceMs,
    maxDeletions: DEFAULTS.maxDeletions,
    end,
  };
  return { scenario, trace, broken: checkInvariants(trace), injectedFaults: sim.injectedFaults };
}

const withMinRecheckDelay =
  (plan: PlannerFunction, minMs: number): PlannerFunction =>
  (...args) => {
    const decided = plan(...args);
    const waits = decided.waits.map((w) => (w.recheckMs < minMs ? { ...w, recheckMs: minMs } : w));
    const stacks = decided.stacks?.map((stack) =>
      stack.recheckMs === null ? stack : { ...stack, recheckMs: Math.max(stack.recheckMs, minMs) },
    );
    return minMs === 0 ? decided : { ...decided, waits, ...(stacks && { stacks }) };
  };

async function perform(
  { scenario, sim, controllers, documents, actions }: ScenarioContext,
  event: ScenarioEvent,
  users?: SimulatedUsers,
): Promise<EventOutcome> {
  const name = clusterOf(scenario, event.cluster) as ClusterName;
  switch (event.kind) {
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
      return performOnMachines(sim, actions, name, event);
    case 'edit':
      documents.set(`${name}.yaml`, event.text);
      return { what: `${name}.yaml is changed` };
    case 'deploy':
      await actions.deployService(name, event.service);
      return { what: `${name}: service ${event.service.name} is deployed, ${event.service.replicas} tasks` };
    case 'change-leader':
      await actions.changeLeader(name);
      return { what: `${name}: the Raft leader changes` };
    case 'rotate-root':
      await actions.rotateRoot(name, event.ms);
      return { what: `${name}: an operator rotates the root certificate` };
    case 'die':
    case 'suspend':
    case 'second-controller':
    case 'lease-gone':
    case 'move-folder':
      return controllers.perform(event);
    case 'fault':
      sim.faults.add(event.fault);
      return { what: `next ${event.fault.calls} × ${event.fault.on}: ${event.fault.how}` };
    default:
      if (!users) throw new Error(`no simulated user handles ${event.kind}`);
      return users.perform(name, event);
  }
}
