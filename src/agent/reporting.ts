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
  { cluster, machine, arn, address, hash, table, node, leaving, random, clock }: AgentOptions,
  memory: AgentState,
): (mail: NodeInbox, signal: AbortSignal) => Promise<void> {
  let last: { readonly look: number; readonly text: string } | null = null;
  let things: readonly LocalDataItem[] | null = null;

  return async ({ look }, signal) => {
    const engine = await node.engine(signal);
    memory.engine = engine.ok ? engine.value : null;
    const news: Report = {
      machine,
      look: look?.look ?? 0,
      address,
      engine: memory.engine,
      request: memory.request,
      leaving: leaving(),
      ...(hash && { hash }),
    };
    const text = canonicalJson({ ...news, look: 0 });
    if (last?.look === news.look && last.text === text) return;
    // If the engine is unreachable, report the last known data.
    const told = engine.ok ? await node.things(signal) : engine;
    if (told.ok) things = told.value;
    const report: Report = { ...news, things };
    const from = { arn, now: clock.now(), isNew: last === null || (look !== null && look.look !== last.look) };
    const written = await writeReport(table, cluster, from, report, signal);
    if (!written.ok) return; // retried on the next poll
    const isNews = last !== null && last.text !== text;
    last = { look: report.look, text };
    if (isNews) await wakeController(table, cluster, random.id(8), signal);
  };
}
