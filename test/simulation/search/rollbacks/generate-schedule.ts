import { seededRandom } from '../../../../src/base/random.ts';
import { diceOf } from '../../../../src/simulation/dice.ts';
import type { EventKind, Scenario, TimedEvent } from '../../../../src/simulation/scenario.ts';
import { composeName } from '../../../../src/simulation/stacks/compose.ts';
import { builtImagesOf, isBad, NEVER_HEALTHY_TAGS, type Release, render, SITE } from './application.ts';

/** Draws releases and database upgrades, between node failures, and an operator who rolls back, cancels and retries. */

const STREAM = 0xbacc;
const EDITION_STREAM = 0xed17;
const FILES_STREAM = 0xf11e;
const BUILD_STREAM = 0xb111;
const INCIDENT_STREAM = 0x1c1d;
const SECOND = 1_000;
/** The first deployment is healthy by then. */
const FIRST_RELEASE_MS = 100 * SECOND;
/** The first node is up by then. */
const FIRST_BUILD_MS = 10 * SECOND;
const COMMANDS = ['rollback', 'earlier', 'service', 'cancel', 'retry', 'advice', 'advice', 'advice'] as const;
const CALLS = ['records.swap', 'records.swap', 'stacks.deploy'];

export function generateRollbackScenario(seed: number): Scenario {
  const { chance, pick, between, roll } = diceOf(seededRandom(seed ^ STREAM));
  const [hasMigration, hasBackups, hasCheck, rollsBack] = [chance(0.5), chance(0.6), chance(0.6), chance(0.7)];
  // Dice of its own, so that the edition changes nothing else about a seed's schedule.
  const editionDice = diceOf(seededRandom(seed ^ EDITION_STREAM));
  const edition = editionDice.chance(2 / 3) ? 2 : 1;
  const filesDice = diceOf(seededRandom(seed ^ FILES_STREAM));
  const hasFiles = edition === 2 && filesDice.chance(0.7);
  const isBuilt = edition === 2 && diceOf(seededRandom(seed ^ BUILD_STREAM)).chance(0.6);
  const isOrdered = hasMigration || chance(0.3);
  const backsUpFirst = hasBackups && chance(0.4);
  const migrationOf = (fails: boolean) =>
    hasMigration && { migration: { fails, backsUpFirst, isCompatible: chance(0.7) } };
  const shop = {
    name: 'shop',
    timeout: '1m',
    watch: '1m',
    ...(edition === 2 && { format: 'Compose', edition }),
    ...(isOrdered && { order: 'DependsOn' }),
    ...(rollsBack && { onFailure: 'Rollback' }),
    ...(hasCheck && { httpChecks: [{ url: SITE }] }),
  };
  const documentOf = (current: Release, more: object = {}): string =>
    JSON.stringify({
      apiVersion: 'skep/v1alpha1',
      kind: 'ClusterSpec',
      metadata: { name: 'alpha', labels: {} },
      spec: {
        provider: 'simulated',
        managers: { count: 1 },
        workers: [{ name: 'web', count: 2 }],
        simulated: { bootTime: '2s' },
        ...(hasBackups && { backups: { to: 'rest:http://store/', env: 'backup.env', at: '0 2 * * *' } }),
        ...more,
        stacks: [
          { ...shop, compose: [render(current, edition)] },
          // No request for the other stack may run this job again.
          { name: 'mail', compose: [composeName('send', 1, 'flop')], order: 'DependsOn' },
        ],
      },
    });
  const events: TimedEvent[] = [];
  const happen = (at: number, what: EventKind): void =>
    void events.push({ at: Math.round(at), what: { cluster: 0, ...what } });

  const version = { tag: '1', revision: 1 } as const;
  let release: Release = { db: 'postgres:15', web: version, api: version, ...migrationOf(false) };
  if (hasFiles) release = { ...release, worker: version, notes: version };
  if (isBuilt) release = { ...release, isBuilt };
  const first = documentOf(release);
  if (isBuilt) happen(FIRST_BUILD_MS, { kind: 'ship-images', images: builtImagesOf(release) });
  let at = FIRST_RELEASE_MS;
  for (let revision = 2, last = pick([2, 3, 3, 4]); revision <= last; revision += 1) {
    const good = `${revision}` as const;
    const drawn = pick(['fails', 'reverts', 'crashes'] as const);
    const bad = edition === 2 && drawn !== 'crashes' ? editionDice.pick(NEVER_HEALTHY_TAGS) : drawn;
    // Somebody else may edit the stack before the bad version is corrected.
    const isOtherEdit = chance(isBad(render(release)) ? 0.5 : 0.2);
    if (!isOtherEdit) {
      const tag = chance(0.55) ? good : hasCheck && chance(0.4) ? 'sick' : bad;
      release = { ...release, web: { tag, revision }, ...migrationOf(chance(0.1)) };
      const next = (failures: number) => ({ tag: filesDice.chance(failures) ? 'fails' : good, revision }) as const;
      if (hasFiles) release = { ...release, worker: next(0.4), notes: next(0.2) };
    }
    if (isOtherEdit || chance(0.4)) release = { ...release, api: { tag: chance(0.8) ? good : bad, revision } };
    if (chance(0.4)) release = { ...release, db: pick([`postgres:15.${revision}`, 'postgres:17']) };
    if (isBuilt) happen(at, { kind: 'ship-images', images: builtImagesOf(release) });
    happen(at, { kind: 'edit', text: documentOf(release) });
    if (edition === 2 && editionDice.chance(0.5))
      happen(at + editionDice.between(15 * SECOND, 45 * SECOND), {
        kind: 'rollback-command',
        command: 'retry',
        roll: 0,
      });
    if (chance(0.5)) {
      const [from, ms] = [at + between(-10 * SECOND, 70 * SECOND), between(10 * SECOND, 100 * SECOND)];
      happen(from, chance(0.6) ? { kind: 'cut-database', ms } : { kind: 'cut', roll: roll(), role: 'worker', ms });
    }
    for (let n = pick([0, 0, 1, 2]); n > 0; n -= 1) {
      const call = { on: pick(CALLS), calls: pick([1, 1, 2, 3]), side: pick(['before', 'after'] as const) };
      const downMs = between(500, 10 * SECOND);
      happen(at + between(-SECOND, 90 * SECOND), { kind: 'die', ...call, downMs, roll: roll() });
    }
    at += between(10 * SECOND, 100 * SECOND);
    for (let n = pick([0, 1, 2, 3]); n > 0; n -= 1) {
      happen(at, { kind: 'rollback-command', command: pick(COMMANDS), roll: roll() });
      at += between(2 * SECOND, 40 * SECOND);
    }
  }
  // Some schedules end with an incident after which skep advises a move, a restore or a deployment.
  const incidentDice = diceOf(seededRandom(seed ^ INCIDENT_STREAM));
  const incident = incidentDice.pick(['move', 'restore', 'deploy', null] as const);
  const afterIncident = (what: EventKind, advice: 'advice' | 'data-advice'): void => {
    happen(at + 30 * SECOND, what);
    at += 45 * SECOND;
    for (const command of [advice, advice, incidentDice.pick(COMMANDS)]) {
      at += incidentDice.between(15 * SECOND, 30 * SECOND);
      happen(at, { kind: 'rollback-command', command, roll: incidentDice.roll() });
    }
  };
  if (incident === 'move' && hasBackups)
    afterIncident(
      { kind: 'edit', text: documentOf(release, { workers: [{ name: 'next', count: 2 }] }) },
      'data-advice',
    );
  if (incident === 'restore' && hasBackups) afterIncident({ kind: 'cut-database', ms: 120 * SECOND }, 'data-advice');
  if (incident === 'deploy' && isBuilt)
    afterIncident({ kind: 'edit', text: documentOf({ ...release, api: { tag: '5', revision: 5 } }) }, 'advice');
  events.sort((a, b) => a.at - b.at);
  const quietAt = Math.round(Math.max(at, events.at(-1)?.at ?? 0));
  return {
    seed,
    files: { 'alpha.yaml': first },
    events,
    quietAt,
    // A move that cannot be verified becomes a hold after 15 minutes.
    patienceMs: (incident === 'move' ? 25 : 10) * 60 * SECOND,
    leastRecheckMs: 3_000,
    hasRollbacks: true,
  };
}
