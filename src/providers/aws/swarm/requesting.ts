import { fail, ok, type Result } from '../../../base/result.ts';
import type { ClusterName, MachineId } from '../../../model/ids.ts';
import type { Answer, Problem } from '../../../model/problem.ts';
import type { SwarmRef } from '../../provider.ts';
import { readReports } from '../table/report.ts';
import { type NodeRequest, type REQUEST_VERBS, writeNodeRequest } from '../table/request.ts';
import { poll, type TableSwarmOptions, termOf } from './swarm-options.ts';

type RequestOptions = Pick<NodeRequest, 'security'> & { readonly verb: (typeof REQUEST_VERBS)[number] };
/** Forcing a new cluster first stops everything that runs in the old swarm. Same timeout as for a local engine. */
const FORCE_NEW_TIMEOUT_MS = 60_000;

/** Sends a request to one node and waits for the response in the node's report. */
export function createRequestSender(
  options: TableSwarmOptions,
): (ref: SwarmRef, machine: MachineId, what: RequestOptions, signal: AbortSignal) => Answer {
  const { table, random, times } = options;
  return async (ref, machine, what, signal) => {
    const { cluster } = ref;
    const id = random.id(12);
    const request = { id, term: termOf(ref), ...what, limitMs: times.beginMs };
    const asked = await writeNodeRequest(table, cluster, machine, request, signal);
    if (!asked.ok) return asked;
    const limitMs = times.beginMs + (what.verb === 'force-new' ? FORCE_NEW_TIMEOUT_MS : times.doMs);
    const answered = await poll(
      options,
      limitMs,
      () => readNodeResponse(options, cluster, machine, id, signal),
      signal,
    );
    return (
      answered ?? fail({ kind: 'unreachable', what: machine, detail: `its agent did not respond to "${what.verb}"` })
    );
  };
}

/** Reads the node's response to request `id`, or null if there is none yet. */
export async function readNodeResponse(
  { table, arnOf }: TableSwarmOptions,
  cluster: ClusterName,
  machine: MachineId,
  id: string,
  signal: AbortSignal,
): Promise<Result<void, Problem> | null> {
  const read = await readReports(table, cluster, [arnOf(cluster, machine)], signal);
  if (!read.ok) return read;
  const [report] = read.value;
  if (!report?.ok) return report ?? null;
  if (report.value?.request?.id !== id) return null;
  const { problem } = report.value.request;
  return problem ? fail(problem) : ok(undefined);
}
