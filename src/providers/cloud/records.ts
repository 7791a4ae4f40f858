import { fail, ok, type Result } from '../../base/result.ts';
import type { SshMachines } from '../../model/hosts/ssh-machines.ts';
import type { ClusterName } from '../../model/ids.ts';
import type { Problem } from '../../model/problem.ts';
import type { ClusterRecord } from '../../model/record.ts';
import type { ClusterDocument } from '../provider.ts';
import type { Records } from '../records.ts';
import { otherOwnerMessage } from './machines.ts';
import type { SshList } from './ssh-list.ts';
import type { Tracker } from './tracker.ts';

export interface CloudRecordsOptions {
  readonly records: Records;
  readonly places: SshMachines;
  readonly documents: Map<ClusterName, ClusterDocument>;
  readonly tracker: Tracker;
  readonly sshList: SshList;
}

/**
 * Before the first machine exists, the record is only in skep's persisted state. If that state is lost later, the cloud
 * still lists the machines, and their swarm has the record. A cluster is therefore never created twice.
 */
export function createCloudRecords({ records, places, documents, tracker, sshList }: CloudRecordsOptions): Records {
  async function read(cluster: ClusterName, signal: AbortSignal): Promise<Result<ClusterRecord | null, Problem>> {
    const found = await records.read(cluster, signal);
    const document = documents.get(cluster);
    if (!found.ok || found.value !== null || !document || places.of(cluster).length > 0) return found;
    const seen = await tracker.look({ ...document, cluster }, signal);
    // While the cloud is unreachable, it is unknown whether the cluster exists.
    if (!seen.ok) return seen;
    const { machines } = seen.value.tracked;
    if (machines.length === 0) return ok(null);
    sshList.set({ ...document, cluster }, machines);
    const told = await records.read(cluster, signal);
    const twin = machines.find(({ isAmbiguous }) => isAmbiguous);
    if (!told.ok || told.value !== null || !twin) return told;
    // The other machine may be the node, and have the record.
    const detail = `the cloud has two machines named ${twin.claim.name}, and neither has identified itself as the node yet`;
    return fail({ kind: 'unreachable', what: `the cluster record of ${cluster}`, detail });
  }
  /** Another skep may already manage a cluster with this name. */
  async function objection(next: ClusterRecord, signal: AbortSignal): Promise<Problem | null> {
    const { cluster, spec, source } = next;
    const seen = await tracker.look({ cluster, spec, path: source.path }, signal, true);
    if (!seen.ok) return seen.problem;
    const { machines, others } = seen.value.tracked;
    const [other] = others;
    if (other === undefined || machines.length > 0) return null;
    return { kind: 'refused', field: 'spec.cloud', detail: otherOwnerMessage(cluster, other) };
  }

  return {
    ...records,
    read,
    async swap(cluster, seen, next, signal) {
      const problem = seen === null && next !== null ? await objection(next, signal) : null;
      if (problem) return fail(problem);
      const done = await records.swap(cluster, seen, next, signal);
      if (done.ok && next === null) documents.delete(cluster);
      return done;
    },
  };
}
