import { badInput, CliError } from '../../base/exit.ts';
import { withLastKnownState } from '../../controller/last-known-state.ts';
import { ownerOf } from '../../controller/store/owner.ts';
import type { ClusterName } from '../../model/ids.ts';
import type { ClusterView, Observed } from '../../model/observed.ts';
import type { Paths } from '../../model/paths.ts';
import { describeProblem } from '../../model/problem.ts';
import type { ClusterStatus } from '../../model/status/status.ts';
import { phaseLabelOf } from '../../model/status/summary.ts';
import type { ClusterSession } from '../../operations/cluster-session.ts';
import { observeForCommand } from '../../operations/preview/observe-cluster.ts';
import type { ClusterDocument } from '../../providers/refs.ts';
import { startControllerAdvice } from '../../report/start-controller.ts';
import { isAlive, readController, readStatus } from '../../report/status-files.ts';
import type { CliContext } from '../context.ts';

interface SessionOptions {
  readonly isReadOnly?: boolean;
  readonly document?: ClusterDocument;
  /** What the operator should know from the last status, if no controller is running. */
  readonly lastKnownState?: (status: ClusterStatus) => string;
}

/**
 * Opens the provider named in the cluster's status, and closes it after `use`. Throws if no controller is running,
 * since only a controller may change a cluster, unless `isReadOnly` is set. `document` tells the provider where the
 * servers are, if the controller runs elsewhere.
 */
export async function withCluster<T>(
  name: string,
  paths: Paths,
  context: CliContext,
  use: (session: ClusterSession) => Promise<T>,
  { isReadOnly = false, document, lastKnownState }: SessionOptions = {},
): Promise<T> {
  const status = await readStatus(paths.status, name);
  if (status === null)
    throw badInput(
      `no status for ${name} in ${paths.status}: check that the cluster is declared and that a controller has run`,
    );
  const { provider: kind } = status.status;
  if (kind === null) throw new CliError(`${name} does not exist (${phaseLabelOf(status.status)}).`);
  if (!isReadOnly && !isAlive(await readController(paths.status), context.clock.now())) {
    const sentences = [
      'No controller is running here, and only a controller may change a cluster.',
      lastKnownState?.(status.status),
      startControllerAdvice(status.status.controller),
    ];
    throw new CliError(sentences.filter(Boolean).join(' '));
  }
  const provider = await context.provider(kind, await ownerOf(status, paths, context), paths);
  try {
    if (document) provider.registerSpec?.(document);
    const cluster = name as ClusterName;
    const observe = async (): Promise<ClusterView> => {
      const observed = await observeForCommand(cluster, null, provider, context, { asksNodes: true });
      return toClusterView(name, observed && withLastKnownState(observed, status));
    };
    const view = await waitForEngines(observe, context);
    const ref = { cluster, spec: view.record.spec, path: view.record.source.path };
    return await use({ name: cluster, paths, status, provider, ref, view, observe });
  } finally {
    await provider.close();
  }
}

/**
 * How long to wait for all engines. A new provider does not query a recently created machine until the machine reports
 * that it is listening, so early observations may lack engines. Some engines never respond.
 */
const ENGINE_WAIT_MS = 10_000;
const RETRY_MS = 500;

async function waitForEngines(observe: ClusterSession['observe'], { clock, signal }: CliContext): Promise<ClusterView> {
  const until = clock.monotonic() + ENGINE_WAIT_MS;
  for (;;) {
    const view = await observe();
    const hasUnreachable = view.infrastructure.machines.some((m) => m.engine === null && m.state !== 'stopped');
    if (!hasUnreachable || clock.monotonic() >= until) return view;
    await clock.sleep(RETRY_MS, signal);
  }
}

function toClusterView(name: string, observed: Observed | null): ClusterView {
  if (observed === null) throw new CliError(`${name} does not exist: it has no cluster record.`);
  const { record, infrastructure, swarm } = observed;
  if (!record.ok) throw new CliError(describeProblem(record.problem));
  if (!infrastructure.ok) throw new CliError(describeProblem(infrastructure.problem));
  if (record.value === null || record.value.deletion !== null)
    throw new CliError(`${name} is deleted or being deleted.`);
  return { record: record.value, infrastructure: infrastructure.value, swarm };
}
