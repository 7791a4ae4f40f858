import { canonicalJson } from '../model/hash.ts';
import type { LocalDataItem } from '../model/swarm/local-data-item.ts';
import { type Report, writeReport } from '../providers/aws/table/report.ts';
import { wakeController } from '../providers/aws/table/wakeup.ts';
import type { AgentOptions, AgentState } from './agent-options.ts';
import type { NodeInbox } from './inbox.ts';

/**
 * Reports the engine's state for every observation request and on every change. A change also wakes the controller,
 * which has no other way to learn of a node that the swarm does not list. The engine is always queried after the
 * request was read. Once a cluster has been deleted from the table, a node that is still running does not recreate its
 * items.
 */
export function createReporting(
  {
    cluster,
    machine,
    arn,
    address,
    publicAddress: readPublicAddress,
    hash,
    table,
    node,
    leaving,
    random,
    clock,
  }: AgentOptions,
  state: AgentState,
): (inbox: NodeInbox, signal: AbortSignal) => Promise<void> {
  let last: { readonly look: number; readonly text: string } | null = null;
  let localData: readonly LocalDataItem[] | null = null;

  return async ({ look }, signal) => {
    const engine = await node.engine(signal);
    state.engine = engine.ok ? engine.value : null;
    const publicAddress = readPublicAddress?.();
    const baseReport: Report = {
      machine,
      look: look?.look ?? 0,
      address,
      ...(publicAddress && { publicAddress }),
      engine: state.engine,
      request: state.request,
      leaving: leaving(),
      ...(hash && { hash }),
    };
    const text = canonicalJson({ ...baseReport, look: 0 });
    if (last?.look === baseReport.look && last.text === text) return;
    const dataResult = engine.ok ? await node.localData(signal) : engine;
    if (dataResult.ok) localData = dataResult.value;
    // Beside an engine that responds, the last known data would pass for current.
    const report: Report = { ...baseReport, things: engine.ok && !dataResult.ok ? null : localData };
    const origin = { arn, now: clock.now(), isNew: last === null || (look !== null && look.look !== last.look) };
    const written = await writeReport(table, cluster, origin, report, signal);
    if (!written.ok) return; // retried on the next poll
    const hasChanged = last !== null && last.text !== text;
    last = { look: report.look, text };
    if (hasChanged) await wakeController(table, cluster, random.id(8), signal);
  };
}
