import { seededRandom } from '../../../../src/base/random.ts';
import { diceOf } from '../../../../src/simulation/dice.ts';
import type { EventKind, Scenario, TimedEvent } from '../../../../src/simulation/scenario.ts';
import { inEdition2 } from './application.ts';

/**
 * Draws releases on one server that crash late, between reboots and killed engines, without an operator. Each container
 * has labels that say what its program does to which store. The oracle reads them, and skep does not.
 */

const STREAM = 0xc4a5;
const SECOND = 1_000;
export const WATCH_MS = 90 * SECOND;
/** Enough for the watch, and for the second crash of the slowest program, which comes after it. */
const RELEASE_MS = 170 * SECOND;
const FIRST_RELEASE_MS = 80 * SECOND;
const CRASHES = ['2s', '20s', '20s', '20s-255', '10s-255', '65s'] as const;

interface Project {
  readonly database: 'postgres' | 'unlisted' | 'external' | 'none';
  /**
   * What changes the schema: an awaited job, `web` as it starts, `web` after a job that copies assets, or an awaited job
   * and another that runs after `web`. skep cannot see a service that migrates beside a job with access to its database.
   */
  readonly migration: 'job' | 'start' | 'assets' | 'later job';
  /** The image of a script without `restart:`. */
  readonly seed: string | null;
  /** The second release adds a slow script that converts the database and is no job, and the third changes it. */
  readonly hasBackfill: boolean;
}

interface Release {
  readonly revision: number;
  readonly web: string;
  readonly worker: string;
  /** An application with SQLite. */
  readonly wiki: { readonly tag: string; readonly isReadOnly?: true } | null;
}

/** `uses` fails on a newer schema. `converts` also writes one. `expands` writes one that the running version can use. */
export type Effect = 'uses' | 'converts' | 'expands';

function render({ database, migration, seed, hasBackfill }: Project, { revision, web, worker, wiki }: Release): string {
  const deploy = { restart_policy: { condition: 'on-failure' } };
  const withVolume = (source: string, target: string, isReadOnly?: true) => ({
    volumes: [{ type: 'volume', source, target, read_only: isReadOnly }],
    deploy: { ...deploy, labels: { 'skep.data': 'home' } },
  });
  const db = {
    postgres: { image: 'postgres:17', ...withVolume('db', '/var/lib/postgresql/data') },
    unlisted: { image: 'mssql/server:2022', ...withVolume('db', '/var/opt/mssql') },
  }[database as string];
  const program = (name: string, tag: string, effect: Effect, needs: readonly string[]) => ({
    ...{ image: `${name}-${revision}:${tag}`, depends_on: needs, deploy },
    environment: { API_KEY: 'key', ...(database === 'external' && { STORE: 'postgres://rds/shop' }) },
    ...(database !== 'none' && { labels: { store: 'db', effect, revision: `${revision}` } }),
  });
  const job = (...args: Parameters<typeof program>) => ({
    ...program(...args),
    deploy: { mode: 'replicated-job', restart_policy: { condition: 'none' } },
  });
  const onDb = db ? ['db'] : [];
  const isByJob = migration === 'job' || migration === 'later job';
  const needs = migration === 'start' ? onDb : [...onDb, 'prepare'];
  const services = {
    db,
    ...(migration !== 'start' && { prepare: job('prepare', 'ok', isByJob ? 'expands' : 'uses', isByJob ? onDb : []) }),
    web: program('web', web, isByJob ? 'uses' : 'converts', needs),
    worker: program('worker', worker, 'uses', needs),
    ...(migration === 'later job' && { contract: job('contract', 'ok', 'converts', ['web']) }),
    ...(seed && { seed: { image: seed, deploy } }),
    ...(hasBackfill && revision > 1 && { backfill: program('backfill', 'finishes-45s', 'converts', onDb) }),
    ...(wiki && {
      wiki: {
        ...{ image: `wiki-${revision}:${wiki.tag}`, ...withVolume('wiki', '/files', wiki.isReadOnly) },
        labels: { store: 'wiki', effect: wiki.isReadOnly ? 'uses' : 'converts', revision: `${revision}` },
      },
    }),
  };
  return inEdition2(JSON.stringify({ services, volumes: { db: {}, wiki: {} } }));
}

export function generateCrashScenario(seed: number): Scenario {
  const { chance, pick, between, roll } = diceOf(seededRandom(seed ^ STREAM));
  const database = pick(['postgres', 'postgres', 'unlisted', 'external', 'none', 'none'] as const);
  const drawn = pick(['job', 'job', 'start', 'assets', 'later job'] as const);
  const migration = database === 'none' || (drawn === 'assets' && database !== 'postgres') ? 'start' : drawn;
  const hasBackfill = migration === 'job' && chance(0.3);
  const project = { database, migration, hasBackfill, seed: pick([null, 'postgres:finishes-1s', 'seed:finishes-60s']) };
  const shop = { name: 'shop', format: 'Compose', edition: 2, onFailure: 'Rollback', timeout: '1m' };
  const documentOf = (release: Release): string =>
    JSON.stringify({
      apiVersion: 'skep/v1alpha1',
      kind: 'ClusterSpec',
      metadata: { name: 'alpha', labels: {} },
      spec: {
        ...{ provider: 'simulated', managers: { count: 1 }, simulated: { bootTime: '2s' } },
        stacks: [{ ...shop, watch: `${WATCH_MS / SECOND}s`, compose: [render(project, release)] }],
      },
    });
  const events: TimedEvent[] = [];
  const happen = (at: number, what: EventKind): void =>
    void events.push({ at: Math.round(at), what: { cluster: 0, ...what } });
  const tag = (failures: number): string => (chance(failures) ? `crashes-${pick(CRASHES)}` : 'ok');

  const hasWiki = chance(database === 'none' ? 0.6 : 0.1);
  // The upgrade of the wiki fails, so the next release does without its writes.
  const wikis = [{ tag: 'crashes-2s' }, pick([null, { tag: 'ok', isReadOnly: true } as const])];
  for (const [i, wiki] of wikis.entries()) {
    const at = FIRST_RELEASE_MS + i * RELEASE_MS;
    const restart = pick([null, null, 'reboot', 'kill'] as const);
    const [web, worker] = restart === 'reboot' ? ['ok', 'ok'] : [tag(0.7), tag(0.4)];
    happen(at, { kind: 'edit', text: documentOf({ revision: i + 2, web, worker, wiki: hasWiki ? wiki : null }) });
    const restartAt = at + between(45 * SECOND, 70 * SECOND);
    if (restart) happen(restartAt, { kind: 'restart-engines', how: restart });
    if (restart === 'reboot')
      happen(restartAt + between(SECOND, 25 * SECOND), { kind: 'restart-engines', how: restart });
    if (chance(0.4)) {
      const call = { on: pick(['records.swap', 'stacks.deploy']), calls: 1, side: pick(['before', 'after'] as const) };
      happen(at + between(0, 60 * SECOND), { kind: 'die', ...call, downMs: between(500, 10 * SECOND), roll: roll() });
    }
  }
  return {
    seed,
    files: { 'alpha.yaml': documentOf({ revision: 1, web: 'ok', worker: 'ok', wiki: hasWiki ? { tag: 'ok' } : null }) },
    events: events.sort((a, b) => a.at - b.at),
    quietAt: FIRST_RELEASE_MS + wikis.length * RELEASE_MS,
    patienceMs: 5 * 60 * SECOND,
    leastRecheckMs: 3_000,
    hasRollbacks: true,
  };
}
