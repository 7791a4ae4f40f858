import { fail, ok, type Result } from '../../../base/result.ts';
import type { ClusterName, MachineId } from '../../../model/ids.ts';
import type { AsyncResult, Problem } from '../../../model/problem.ts';
import type { SwarmRef } from '../../refs.ts';
import { readReports } from '../table/report.ts';
import { type NodeRequest, type REQUEST_VERBS, writeNodeRequest } from '../table/request.ts';
import { poll, type TableSwarmOptions, termOf } from './swarm-options.ts';

type RequestOptions = Pick<NodeRequest, 'security'> & { readonly verb: (typeof REQUEST_VERBS)[number] };
/** Forcing a new cluster first stops everything that runs in the old swarm. Same timeout as for a local engine. */
const FORCE_NEW_TIMEOUT_MS = 60_000;

/** Sends a request to one node and waits for the response in the node's report. */
export function createRequestSender(
  options: TableSwarmOptions,
): (ref: SwarmRef, machine: MachineId, requestOptions: RequestOptions, signal: AbortSignal) => AsyncResult {
  const { table, random, times } = options;
  return async (ref, machine, requestOptions, signal) => {
    const { cluster } = ref;
    const id = random.id(12);
    const request = { id, term: termOf(ref), ...requestOptions, limitMs: times.startTimeoutMs };
    const written = await writeNodeRequest(table, cluster, machine, request, signal);
    if (!written.ok) return written;
    const limitMs =
      times.startTimeoutMs + (requestOptions.verb === 'force-new' ? FORCE_NEW_TIMEOUT_MS : times.executeTimeoutMs);
    const response = await poll(
      options,
      limitMs,
      () => readNodeResponse(options, cluster, machine, id, signal),
      signal,
    );
    return (
      response ??
      fail({ kind: 'unreachable', what: machine, detail: `its agent did not respond to "${requestOptions.verb}"` })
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
  const result = await readReports(table, cluster, [arnOf(cluster, machine)], signal);
  if (!result.ok) return result;
  const [report] = result.value;
  if (!report?.ok) return report ?? null;
  if (report.value?.request?.id !== id) return null;
  const { problem } = report.value.request;
  return problem ? fail(problem) : ok(undefined);
}
