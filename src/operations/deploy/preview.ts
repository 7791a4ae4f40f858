import { join } from 'node:path';
import { ok } from '../../base/result.ts';
import { runProgram } from '../../base/run-program.ts';
import type { Renderer } from '../../compose/render.ts';
import { planCluster } from '../../controller/plan/plan-cluster.ts';
import { createStacks } from '../../controller/stacks/stacks.ts';
import { SKEP } from '../../model/commands.ts';
import { expand } from '../../model/desired.ts';
import type { Plan } from '../../model/plan.ts';
import type { StackState } from '../../model/stack.ts';
import { readObserved, recordOf } from '../preview/observe-cluster.ts';
import type { DeployContext } from './deploy-context.ts';
import type { DeployPlan } from './deploy-plan.ts';
import { readRunningVersions } from './running-versions.ts';
import { type PlannedServiceChange, serviceChangesOf } from './service-changes.ts';

/** What the controller's planner would do with a stack, on the controller's latest observation of the cluster. */
export interface StackPreview {
  readonly changes: readonly PlannedServiceChange[];
  /** Why the controller would not deploy it yet. Holds that need a node's answer can still follow. */
  readonly holds: readonly string[];
}

/** Null if no controller has observed the cluster. */
export async function previewStack(plan: DeployPlan, context: DeployContext): Promise<StackPreview | null> {
  const { env, signal } = context;
  const { request, paths, located, spec, stack, rendered } = plan;
  const saved = await readObserved(join(paths.status, `${request.cluster}.json`)).catch(() => null);
  const record = saved && recordOf(saved.observed);
  if (!saved || !record || !saved.observed.swarm.ok || !saved.observed.infrastructure.ok) return null;

  // The other stacks count through their running services. Waiting for one of them would hide this stack's holds.
  const entry = { ...stack, after: [] };
  const stacks = (spec.spec.stacks ?? []).map((other) => (other.name === stack.name ? entry : other));
  const recorded = record.deployments?.[stack.name];
  const renderer: Renderer = { render: async () => ok(rendered), changed: async () => [], forget() {} };
  const alone = { ...spec, spec: { ...spec.spec, stacks: [entry] } };
  const observedStacks = await createStacks({ specs: paths.specs, env, run: runProgram, renderer }).observe(
    { cluster: record.cluster, spec: alone, path: located.file.path },
    recorded ? { [stack.name]: recorded } : {},
    signal,
  );
  const source = { path: located.file.shown, line: located.document.line, commit: null };
  const { owner, term, writer } = record;
  const result = planCluster(
    { kind: 'document', desired: expand({ ...spec, spec: { ...spec.spec, stacks } }, source) },
    { ...saved.observed, stacks: observedStacks },
    {
      owner,
      term,
      writer,
      listedAt: saved.observed.now,
      deletionsLastHour: 0,
      maxDeletions: 0,
      unreachableSince: null,
      isForecast: true,
    },
  );
  if (observedStacks[0]?.rollback) {
    const { rollback, isRetryable } = saved.file.status.stacks?.find(({ name }) => name === stack.name) ?? {};
    // The command requests another attempt at a version that the controller has withdrawn.
    if (rollback?.by === null && isRetryable) return { changes: [], holds: [] };
    const cancel = SKEP.rollback(request.cluster, stack.name, { cancel: true });
    const hold = `the stack is rolled back from these files, which lasts until they change. To deploy them again: ${cancel}`;
    return { changes: [], holds: [hold] };
  }
  const live = saved.observed.swarm.value?.services ?? [];
  const versions = await readRunningVersions(plan, live, context);
  return { changes: serviceChangesOf(plan, result.differences, live, versions), holds: holdsOf(result, stack.name) };
}

function holdsOf({ holds, stacks }: Plan, stack: string): readonly string[] {
  const state = stacks?.find(({ name }) => name === stack);
  // The planner evaluates no stack while a hold, such as a pause, stops all changes.
  if (!state) return holds.map(({ why }) => why);
  return state.state === 'Held' || state.change !== undefined ? describeHold(state) : [];
}

/** The confirmation for data or a major version is left out, because its digest may change once the nodes have reported the new images. */
function describeHold({
  dataHold,
  because,
  cause = because,
  details = [],
  alternativeChange,
}: StackState): readonly string[] {
  if (alternativeChange)
    return [cause, ...details, 'the current version keeps running until you choose an option that the hold prints'];
  if (!dataHold) return [because];
  const { problems, advice, outcome } = dataHold;
  const confirmation = `or deploy the files unchanged, and then confirm with the command that the hold prints, which ${outcome}`;
  return [...problems, ...advice, ...(outcome ? [confirmation] : [])];
}
