import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { ok } from '../../../src/base/result.ts';
import { createInbox } from '../../../src/controller/store/inbox.ts';
import type { Snapshot } from '../../../src/model/data/snapshot.ts';
import { isoTime } from '../../../src/model/iso-time.ts';
import { refused } from '../../../src/model/problem.ts';
import type { Intent } from '../../../src/model/record.ts';
import type { ClusterStatus } from '../../../src/model/status/status.ts';
import type { Provider } from '../../../src/providers/provider.ts';
import type { ServiceData } from '../../../src/providers/service-data.ts';
import type { BackupRequest, ServiceBackup } from '../../../src/report/service-backup.ts';
import { aCluster } from '../../support/planner/healing.ts';
import { createCliHarness, NOW } from './cli-context.ts';
import { aNode, aStatus, putController, putStatus } from './status-builder.ts';

export const JAN_2 = Date.UTC(2026, 0, 2, 2);
export const JAN_3 = Date.UTC(2026, 0, 3, 2);

export const aBackup = (service: string, over: Partial<ServiceBackup> = {}): ServiceBackup => ({
  service,
  way: 'postgres',
  state: 'Good',
  because: '',
  lastGoodAt: isoTime(JAN_3),
  bytes: 1_000,
  snapshot: { id: 'latest', at: isoTime(JAN_3), bytes: 1_000, way: 'postgres' },
  node: 'w1',
  restoreTo: 'w1',
  ...over,
});

export const aSnapshot = (id: string, over: Partial<Snapshot> = {}): Snapshot => ({
  id,
  service: 'shop_db',
  at: JAN_3,
  bytes: 1_000,
  way: 'postgres',
  marks: [],
  ...over,
});

export const aRequest = (service: string, state: BackupRequest['state'], id = 'earlier'): BackupRequest => ({
  id,
  kind: 'Restore',
  service,
  requestedAt: isoTime(NOW),
  state,
  message: `now ${state.toLowerCase()}`,
});

interface Scenario {
  readonly answer?: string | null;
  /** Snapshots by cluster name. A string is the error that listing returns. */
  readonly repository?: Readonly<Record<string, readonly Snapshot[]>> | string;
  /** Replaces methods of the simulated provider. */
  readonly data?: Partial<ServiceData>;
  /** The state that the status reports for a request of this age in ms. Null: the status does not list it. */
  readonly stateAt?: (ageMs: number, intent: Intent) => BackupRequest['state'] | null;
  /** Whether a controller is running, this many ms after the start. */
  readonly isUpAt?: (ms: number) => boolean;
}

/** The backup commands for a cluster `demo`, next to a scripted controller that reports on their requests. */
export async function createBackupCli(status: Partial<ClusterStatus> = {}, scenario: Scenario = {}) {
  const { answer = 'yes', repository = {}, stateAt = () => 'Succeeded', isUpAt = () => true } = scenario;
  const harness = await createCliHarness({
    ask: async () => answer,
    provider: () => providerWith(repository, scenario.data),
  });
  const { dir, clock } = harness;
  const inbox = createInbox(join(dir, '.skep'), { emit: () => {} });
  const intents = async () => (await inbox.list()).map(({ intent }) => intent);
  const nodes = [aNode('w1'), aNode('w2'), aNode('lost', { state: 'down' })];
  async function reconcile(): Promise<void> {
    const requests = (await intents()).flatMap((intent) => {
      const state = stateAt(clock.now() - intent.at, intent);
      return state ? aRequest(intent.service ?? '', state, intent.id) : [];
    });
    const backupRequests = [...(status.backupRequests ?? []), ...requests];
    await putStatus(dir, aStatus('demo', { nodes, backups: [aBackup('shop_db')], ...status, backupRequests }));
    if (isUpAt(clock.now() - NOW)) await putController(dir, { beatAt: isoTime(clock.now()) });
  }
  async function run(...argv: readonly string[]): Promise<number> {
    await reconcile();
    let isOver = false;
    const running = harness.run(...argv).finally(() => {
      isOver = true;
    });
    while (!isOver) {
      await (clock.sleepers() > 0 ? reconcile().then(() => clock.step(1_000)) : setTimeout(1));
    }
    return running;
  }
  return {
    ...harness,
    run,
    intents,
    type: (line: string) => run(...line.split(' ').slice(1)),
    output: () => harness.stdout.text() + harness.stderr.text(),
  };
}

/** A simulated cluster with this repository. */
async function providerWith(
  repository: NonNullable<Scenario['repository']>,
  data?: Partial<ServiceData>,
): Promise<Provider> {
  const backups = { to: 'rest:http://store/', env: 'backup.env' };
  const { provider } = await aCluster({ managers: 1, workers: { web: 1 }, spec: { backups } });
  const list: ServiceData['list'] = async (_ref, _machine, of) =>
    typeof repository === 'string' ? refused(repository) : ok({ hasRepository: true, snapshots: repository[of] ?? [] });
  return { ...provider, data: { ...(provider.data as ServiceData), list, ...data }, close: async () => {} };
}
