import type { Clock } from '../../base/clock.ts';
import type { CloudBlock } from '../../model/cluster-spec/cloud-schema.ts';
import type { MachinePreflight } from '../../model/hosts/survey.ts';
import { type AsyncResult, describeProblem } from '../../model/problem.ts';
import type { ClusterDocument } from '../refs.ts';
import { checkCatalog } from './check-catalog.ts';
import type { Cloud } from './cloud.ts';
import { ownerTag } from './tags.ts';
import { orphansIn } from './unmanaged-machines.ts';

/** How long an interactive command waits for a busy cloud. */
const BUSY_RETRY_BUDGET_MS = 15_000;

interface PreflightOptions {
  readonly owner: string;
  readonly cloud: Cloud;
  /** The names of all cloud clusters that skep manages. */
  readonly clusters: () => Promise<readonly string[]>;
  readonly loginKeys: (document: ClusterDocument, signal: AbortSignal) => AsyncResult<readonly string[]>;
  readonly clock: Clock;
}

const count = (number: number, noun: string): string => `${number} ${noun}${number === 1 ? '' : 's'}`;

/**
 * Checks that a spec's plugin responds and that skep could log in to new machines. Also reports billed machines that
 * belong to no cluster, which no status shows once the account has no clusters left. Creates nothing.
 */
export const createPreflight =
  ({ owner, cloud, clusters, loginKeys, clock }: PreflightOptions) =>
  async (document: ClusterDocument, signal: AbortSignal): Promise<readonly MachinePreflight[]> => {
    const block = document.spec.spec.cloud as CloudBlock;
    /** Retries if the cloud's retry delay is within the deadline. */
    async function list(deadline: number): ReturnType<Cloud['list']> {
      const listed = await cloud.list(block, signal, true);
      const waitMs = !listed.ok && listed.problem.kind === 'throttled' ? listed.problem.retryAfterMs : null;
      if (waitMs === null || clock.monotonic() + waitMs > deadline) return listed;
      await clock.sleep(waitMs, signal);
      return list(deadline);
    }
    const [listed, keys] = await Promise.all([
      list(clock.monotonic() + BUSY_RETRY_BUDGET_MS),
      loginKeys(document, signal),
    ]);
    const ownedCount = listed.ok
      ? listed.value.machines.filter(({ tags }) => tags['skep-owner'] === ownerTag(owner)).length
      : 0;
    const known = new Set([document.spec.metadata.name, ...(await clusters())]);
    const orphans = listed.ok ? orphansIn(listed.value.machines, owner, (name) => known.has(name)) : [];
    const account = listed.ok && listed.value.account !== null ? `account ${listed.value.account}, ` : '';
    return [
      listed.ok
        ? {
            machine: block.program,
            level: 'ok',
            saw: `${account}${count(ownedCount, 'machine')} owned by this controller`,
            cure: null,
          }
        : {
            machine: 'program',
            level: 'trouble',
            saw: describeProblem(listed.problem),
            cure:
              listed.problem.kind === 'throttled'
                ? 'retry after that delay'
                : 'fix that error, or the credentials in the environment of skep',
          },
      ...(listed.ok && listed.value.about ? checkCatalog(listed.value.about, document.spec) : []),
      keys.ok
        ? { machine: 'ssh', level: 'ok', saw: `new machines authorize ${count(keys.value.length, 'key')}`, cure: null }
        : {
            machine: 'ssh',
            level: 'trouble',
            saw: describeProblem(keys.problem),
            cure: 'create or specify an SSH key',
          },
      ...orphans.map(({ what, why }) => ({
        machine: block.program,
        level: 'warning' as const,
        saw: `${what} is unused: ${why}`,
        cure: 'delete it at the cloud provider if you do not need it',
      })),
    ];
  };
