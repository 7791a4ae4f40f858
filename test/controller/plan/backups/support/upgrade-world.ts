import { ok } from '../../../../../src/base/result.ts';
import type { PulledImages } from '../../../../../src/model/stack.ts';
import type { ServiceView } from '../../../../../src/model/swarm/swarm-view.ts';
import { START } from '../../../../support/planner/builders.ts';
import { aBackupWorld, BACKUPS, DB } from './backup-world.ts';

export const OLD_MOUNT = { shop_pg: '/var/lib/postgresql/data' };
export const NEW_MOUNT = { shop_pg: '/var/lib/postgresql' };
export const ROWS = { proof: { of: 'rows', count: 7, tables: { a: 3, b: 4 } } } as const;
export const SAME_ROWS = { backup: ROWS, stage: ROWS };

const mountOf = (image: string, postgres: Readonly<Record<string, string>>) =>
  image.startsWith('postgres') ? postgres : { shop_pg: '/var/lib/mysql' };

export interface Files {
  readonly targets?: Readonly<Record<string, string>>;
  readonly env?: PulledImages['env'][string];
  readonly backups?: object | null;
  readonly service?: Partial<ServiceView>;
}

/** The service runs one image and has been backed up, and the files now declare another, which the nodes have pulled. */
export function changing(
  from: string,
  to: string,
  { targets = NEW_MOUNT, env = {}, backups = BACKUPS, service }: Files = {},
) {
  const labels = { 'com.docker.stack.namespace': 'shop', 'skep.deployed': 'old' };
  const live = {
    ...{ ...DB, image: from.split('@')[0] ?? '', labels, databaseData: ['shop_pg'] },
    database: { image: from, targets: mountOf(from, from.startsWith('postgres:18') ? NEW_MOUNT : OLD_MOUNT) },
    deployment: { specHash: 's', monitorMs: 0, startedAt: START },
    ...service,
  };
  const world = aBackupWorld([live], backups, { stacks: [{ name: 'shop', compose: ['shop.yaml'] }] });
  world.settle();
  const record = {
    hash: 'old',
    at: START,
    commit: null,
    services: {},
    isClean: true,
    check: { hash: 'new', at: START },
  };
  world.store({ ...world.record(), deployments: { shop: record } });
  const data = { sources: ['shop_pg'], constraints: [], ...(to.startsWith('postgres') && { database: { targets } }) };
  const storage = { ...live, database: { image: to, targets: mountOf(to, targets) } };
  const services = [
    { name: 'shop_db', hash: 'new', ports: [], isLive: false, image: to, storage, ...(!live.networkData && { data }) },
  ];
  const pulled = { hash: 'new', successes: [], failures: [], env: { shop_db: env } };
  world.stacks = [{ name: 'shop', desired: ok({ hash: 'new', services }), inProgress: null, last: null, pulled }];
  world.begun.length = 0;
  const stack = () => world.reconcile(null, () => false).stacks?.[0];
  return {
    world,
    stack,
    deploys: () => world.reconcile(null, () => false).batch.some(({ kind }) => kind === 'deploy'),
    confirm: (change = stack()?.change ?? '') => world.request('confirm-change', { change }),
    /** Reconciles until the deployment would start, or nothing changes. */
    run(endings: Parameters<typeof world.end>[0] = SAME_ROWS, isLost: (n: number) => boolean = () => false): void {
      for (let n = 0; n < 60; n += 1) {
        world.now += 500;
        const { batch } = world.reconcile(null, ({ kind }) => kind === 'write-record' || !isLost(n));
        if (batch.some(({ kind }) => kind === 'deploy') || (n > 2 && !world.record().backups?.operation)) return;
        world.end(endings);
      }
    },
  };
}
