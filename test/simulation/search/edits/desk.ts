import { enqueueIntent } from '../../../../src/controller/store/inbox.ts';
import { parseFile } from '../../../../src/model/cluster-spec/parse.ts';
import { specHashOf } from '../../../../src/model/desired.ts';
import type { ClusterName } from '../../../../src/model/ids.ts';
import type { Intent } from '../../../../src/model/record.ts';
import type { ClusterStatus, StatusFile } from '../../../../src/model/status/status.ts';
import type { ScenarioContext } from '../../../../src/simulation/run-schedule.ts';
import { PATHS } from '../../../../src/simulation/simulation.ts';

type Check = (status: ClusterStatus) => boolean;

const POLL_MS = 5_000;
/** Longer than a removed container takes to stop. */
const REST_MS = 15_000;
/** Longer than a failover of the controller, the timeout of a stack, and a resync. */
const PATIENCE_MS = 200_000;

/** How the author of the files deals with skep: through commits, requests and the status. */
export function createDesk({ sim, documents }: ScenarioContext, cluster: ClusterName) {
  const { clock, tree, random, watchers } = sim;
  const path = `${cluster}.yaml`;
  let specHash: string | null = null;
  const say = (what: string): void => sim.record({ kind: 'act', at: clock.monotonic(), what });

  let last: { readonly text?: string | null | undefined; readonly status?: ClusterStatus | undefined } = {};
  function status(): ClusterStatus | undefined {
    const text = tree.text(`${PATHS.status}/${cluster}.json`);
    if (text !== last.text) last = { text, status: text ? (JSON.parse(text) as StatusFile).status : undefined };
    return last.status;
  }

  const isBusy = (current: ClusterStatus): boolean =>
    (specHash !== null && current.observedSpecHash !== specHash) ||
    (current.stacks ?? []).some(({ state }) => ['Waiting', 'Deploying', 'Removing'].includes(state)) ||
    (current.backups ?? []).some(({ state }) => state === 'Running') ||
    (current.backupRequests ?? []).some(({ state }) => state === 'Queued' || state === 'Running');

  /**
   * Waits until nothing is in progress and `isExpected`, or nothing has changed for a long time.
   * @param isEnough whether to stop waiting although something is in progress
   */
  async function rest(isExpected: Check = () => true, isEnough: Check = () => false): Promise<void> {
    const deadline = clock.monotonic() + 4 * PATIENCE_MS;
    for (let [previous, since] = ['', 0]; clock.monotonic() < deadline; await clock.step(POLL_MS)) {
      const current = status();
      const stacks = current?.stacks?.map(({ name, state, change }) => [name, state, change]);
      const summary = JSON.stringify([current?.observedSpecHash, stacks, current?.backupRequests, current?.move]);
      if (summary !== previous) [previous, since] = [summary, clock.monotonic()];
      const isDone = current !== undefined && (isEnough(current) || (!isBusy(current) && isExpected(current)));
      if (clock.monotonic() - since >= (isDone ? REST_MS : PATIENCE_MS)) return;
    }
  }

  return {
    say,
    status,
    rest,
    commit(text: string): void {
      const spec = parseFile(path, text).documents[0]?.spec;
      if (!spec) throw new Error(`the generated spec is invalid: ${text}`);
      specHash = specHashOf(spec);
      documents.set(path, text);
    },
    async request(command: string, kind: Intent['kind'], fields: Partial<Intent>): Promise<string> {
      say(`skep ${command}`);
      const intent = { id: random.id(12), kind, by: 'ops', at: clock.now(), reason: null, until: null, ...fields };
      await enqueueIntent(PATHS.state, { cluster, intent }, tree.disk);
      for (const hint of [...watchers]) hint();
      return intent.id;
    },
  };
}
