import { fail, ok, type Result } from '../../base/result.ts';
import type { SshMachines } from '../../model/hosts/ssh-machines.ts';
import type { ClusterName } from '../../model/ids.ts';
import { type Problem, refusalProblem } from '../../model/problem.ts';
import type { ClusterRecord } from '../../model/record.ts';
import type { Records } from '../records.ts';
import type { ClusterDocument } from '../refs.ts';
import { nameTakenInAccount } from './machines.ts';
import type { SshList } from './ssh-list.ts';
import type { Tracker } from './tracker.ts';

export interface CloudRecordsOptions {
  readonly records: Records;
  readonly sshMachines: SshMachines;
  readonly documents: Map<ClusterName, ClusterDocument>;
  readonly tracker: Tracker;
  readonly sshList: SshList;
}

/**
 * Before the first machine exists, the record is only in skep's persisted state. If that state is lost later, the cloud
 * still lists the machines, and their swarm has the record. A cluster is therefore never created twice.
 */
export function createCloudRecords({
  records,
  sshMachines,
  documents,
  tracker,
  sshList,
}: CloudRecordsOptions): Records {
  /** The clusters whose last read found no record because the cloud listed no machine. */
  const seemedNew = new Set<ClusterName>();

  async function read(cluster: ClusterName, signal: AbortSignal): Promise<Result<ClusterRecord | null, Problem>> {
    seemedNew.delete(cluster);
    const found = await records.read(cluster, signal);
    const document = documents.get(cluster);
    if (!found.ok || found.value !== null || !document || sshMachines.of(cluster).length > 0) return found;
    const observed = await tracker.read({ ...document, cluster }, signal);
    // While the cloud is unreachable, it is unknown whether the cluster exists.
    if (!observed.ok) return observed;
    const { machines } = observed.value.tracked;
    if (machines.length === 0) {
      seemedNew.add(cluster);
      return ok(null);
    }
    sshList.set({ ...document, cluster }, machines);
    const reread = await records.read(cluster, signal);
    const ambiguous = machines.find(({ isAmbiguous }) => isAmbiguous);
    if (!reread.ok || reread.value !== null || !ambiguous) return reread;
    // The other machine may be the node, and have the record.
    const detail = `the cloud has two machines named ${ambiguous.claim.name}, and neither has identified itself as the node yet`;
    return fail({ kind: 'unreachable', what: `the cluster record of ${cluster}`, detail });
  }
  /** Another skep may already manage a cluster with this name, or the previous listing may have omitted its machines. */
  async function creationConflict(next: ClusterRecord, signal: AbortSignal): Promise<Problem | null> {
    const { cluster, spec, source } = next;
    const observed = await tracker.read({ cluster, spec, path: source.path }, signal, true);
    if (!observed.ok) return observed.problem;
    const { machines, others } = observed.value.tracked;
    if (machines.length > 0 && seemedNew.has(cluster))
      return { kind: 'conflict', what: `the cluster record of ${cluster}` };
    const [other] = others;
    if (other === undefined || machines.length > 0) return null;
    return refusalProblem(nameTakenInAccount(cluster, other), 'spec.cloud');
  }

  return {
    ...records,
    read,
    async swap(cluster, expectedRevision, next, signal) {
      const problem = expectedRevision === null && next !== null ? await creationConflict(next, signal) : null;
      if (problem) return fail(problem);
      const result = await records.swap(cluster, expectedRevision, next, signal);
      if (result.ok && next === null) documents.delete(cluster);
      return result;
    },
  };
}
