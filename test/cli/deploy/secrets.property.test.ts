import { execFileSync } from 'node:child_process';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import fc from 'fast-check';
import { beforeAll, describe, expect, it, vi } from 'vitest';
import { parse, stringify } from 'yaml';
import { rollbackRequestOf } from '../../../src/model/stack.ts';
import { decodeFile } from '../../../src/spec-files/delivery/cluster-files.ts';
import {
  ACTORS,
  type Actor,
  aSecretsWorld,
  INTACT,
  type SecretsWorld,
  type Start,
  withValues,
} from '../support/secrets-world.ts';

/**
 * A team changes a stack and its secrets in random order. `aSecretsWorld` lists the invariants.
 * `SKEP_TEST_SECRET_SEQUENCES` sets the number of sequences.
 */

const SEQUENCES = Number(process.env.SKEP_TEST_SECRET_SEQUENCES ?? 1);
const TWO_HOURS_MS = 7_200_000;

type Action = (world: SecretsWorld, actor: Actor) => Promise<void>;

const merge =
  (change: Partial<typeof INTACT>): Action =>
  async ({ commit, release, checkout }, actor) => {
    await commit(change);
    await release(checkout(actor));
  };

async function setVariable(world: SecretsWorld, actor: Actor, file: string, name: string, option = name) {
  const env = { [name]: world.newValue() };
  const build = world.team.stack()?.rollback ? {} : { buildMode: 'none' as const };
  await world.commit();
  const changes = { [file]: withValues(world.secrets[file], env) };
  await world.release(world.checkout(actor), { secrets: [option], env, ...build }, changes);
}

async function sendFile(world: SecretsWorld, file: string, text: string): Promise<void> {
  await world.commit(INTACT);
  const clone = world.checkout('ci');
  clone.write({ [file]: text });
  await world.release(clone, { secrets: [file] }, { [file]: text });
}

/** Lets ana send the main env file and make the release, so that her next edit of that file counts as her own. */
const asOwner =
  (act: (world: SecretsWorld, edit: (text: string) => SecretsWorld['author']) => Promise<unknown>): Action =>
  async (world) => {
    const { main, secrets, team } = world;
    function edit(text: string) {
      world.checkout('ana').write({ [main]: text });
      return team.ana;
    }
    await world.commit();
    await world.release(edit(secrets[main] ?? ''), { secrets: [main] });
    await act(world, edit);
    rmSync(join(team.ana.directory, main), { force: true });
  };

const editOwn = (...names: readonly string[]) =>
  asOwner(({ main, secrets, newValue, release }, edit) => {
    const text = withValues(secrets[main], Object.fromEntries(names.map((name) => [name, newValue()])));
    return release(edit(text), {}, { [main]: text });
  });

const rollBack =
  (scope: 'last' | 'oldest' | 'web' | 'cancel'): Action =>
  async ({ team, running, undone, replaced, secrets }) => {
    const stack = team.stack();
    const to = stack?.rollbackTargets?.at(-1)?.id;
    if (!stack || !to || (scope === 'cancel' && !stack.rollback)) return;
    const options = { last: {}, oldest: { to }, web: { services: ['shop_web'] }, cancel: { cancel: true as const } }[
      scope
    ];
    const before = await running();
    const at = team.sim.clock.now();
    const request = { id: `rollback-${at}`, by: 'ana', at, reason: null, until: null };
    team.sim.intents.push({ ...request, kind: 'rollback', change: rollbackRequestOf(stack), ...options });
    await team.reconcile(3);
    for (let pass = 0; pass < 100 && team.stack()?.state === 'Deploying'; pass++) await team.reconcile();
    const after = await running();
    // Once the old value is purged, only the plan names the difference.
    const isRetained = (value: unknown) => [...replaced.values()].flat().join().includes(`=${value}\n`);
    const isCurrent = (value: unknown) => Object.values(secrets).join().includes(`=${value}\n`);
    undone.clear();
    for (const [key, { environment }] of Object.entries(after))
      for (const [name, old] of Object.entries(environment)) {
        const value = before[key]?.environment[name];
        if (value !== old && isRetained(old) && isCurrent(value)) undone.add(String(value));
      }
  };

/** Pushes a spec with other entries, and two hours later the committed one. */
async function withEntries(
  world: SecretsWorld,
  entriesOf: (entry: object, clone: SecretsWorld['author']) => readonly object[],
  meanwhile?: (clone: SecretsWorld['author']) => Promise<void>,
): Promise<void> {
  const { team } = world;
  await merge({})(world, 'ci');
  const clone = team.clone('dan');
  const spec = parse(clone.read('clusters/demo.yaml'));
  spec.spec.stacks = entriesOf(spec.spec.stacks[0], clone);
  clone.write({ 'clusters/demo.yaml': stringify(spec) });
  await clone.push(true);
  await team.reconcile(2);
  await team.sim.clock.step(TWO_HOURS_MS);
  await team.reconcile(2);
  await meanwhile?.(clone);
  await world.author.push(true);
  await team.reconcile(3);
}

const ACTIONS = {
  release: merge({}),
  'drop the worker': merge({ hasWorker: false }),
  'drop the key': merge({ hasKey: false }),
  'mistype a reference': merge({ optional: 'etxra.env' }),
  'restore the references': merge(INTACT),
  async 'fail, and revert'(world, actor) {
    const shape = world.shape();
    await merge({ fails: true, hasKey: false, optional: 'etxra.env' })(world, actor);
    await merge(shape)(world, 'ci');
  },
  rotate: (world, actor) => setVariable(world, actor, world.main, 'APP_KEY'),
  'rotate the password in a URL': (world, actor) =>
    setVariable(world, actor, world.main, 'DB_PASSWORD', `${world.main}:DB_PASSWORD`),
  "rotate the worker's token": (world, actor) => setVariable(world, actor, 'worker.env', 'WORKER_TOKEN'),
  'set a new variable'(world, actor) {
    const name = `TOKEN_${world.team.sequence()}`;
    return setVariable(world, actor, world.main, name, world.main === 'web.env' ? `web.env:${name}` : name);
  },
  async 'set an ambiguous variable'(world, actor) {
    await world.commit({ hasWorker: true });
    const options = { secrets: ['DB_PASSWORD'], env: { DB_PASSWORD: world.newValue() } };
    expect(await world.refuse(world.checkout(actor), options)).toContain('--secret worker.env:DB_PASSWORD');
    await setVariable(world, actor, 'worker.env', 'DB_PASSWORD', 'worker.env:DB_PASSWORD');
  },
  async 'set an overridden variable'({ refuse, checkout, newValue, main }, actor) {
    await refuse(checkout(actor), { secrets: [`${main}:FIXED_TOKEN`], env: { FIXED_TOKEN: newValue() } });
  },
  'send the key': (world) => sendFile(world, 'master.key', world.newValue()),
  'send a file': (world) => sendFile(world, 'extra.env', `EXTRA_TOKEN=${world.newValue()}\n`),
  async 'remove a file'({ secrets, commit, release, checkout }) {
    if (!secrets['extra.env']) return;
    await commit();
    await release(checkout('ci'), { secrets: ['extra.env'], isForced: true }, { 'extra.env': null });
  },
  'edit .env': editOwn('APP_KEY'),
  'swap .env': editOwn('APP_KEY', 'DB_PASSWORD'),
  'empty .env': asOwner(async ({ main, secrets, release, refuse }, edit) => {
    await refuse(edit(withValues(secrets[main], { APP_KEY: '' })), {});
    await release(edit('# nothing\n'));
  }),
  'commit and untrack .env': asOwner(async (world) => {
    const { author, main } = world;
    author.write({ [main]: 'APP_KEY=minnow3\nDB_PASSWORD=minnow4\n' });
    author.git('add', '--force', main);
    await merge({})(world, 'ana');
    author.git('rm', main);
    await merge({})(world, 'ana');
  }),
  'roll back': rollBack('last'),
  'roll back --to': rollBack('oldest'),
  'roll back --service': rollBack('web'),
  'roll back --cancel': rollBack('cancel'),
  async purge({ author, team, replaced }) {
    const { code, output } = await author.secrets({ stack: 'shop', purge: true, yesIKnow: 'demo' });
    expect(code, output).toBe(team.stack()?.rollback ? 1 : 0);
    if (code === 0) replaced.clear();
  },
  'remove the entry': (world) =>
    withEntries(
      world,
      () => [],
      async (clone) => {
        clone.write({ [world.main]: 'APP_KEY=minnow5\n' });
        await world.release(clone);
      },
    ),
  'rename the entry': (world) =>
    withEntries(
      world,
      (entry) => [JSON.parse(JSON.stringify(entry).replaceAll('shop', 'store'))],
      async (clone) => expect(await world.refuse(clone, { name: 'store' })).toContain('skep secrets demo --save'),
    ),
  'switch released off and on': (world) =>
    withEntries(world, (entry, clone) => {
      const { files, entry: results } = world.team.release();
      for (const [path, content] of Object.entries(files)) clone.write({ [`clusters/${path}`]: decodeFile(content) });
      return [{ ...entry, built: results.built, released: false }];
    }),
} satisfies Record<string, Action>;

type Kind = keyof typeof ACTIONS;
type Step = Kind | readonly [Kind, Actor];

async function play(start: Start, steps: readonly Step[]): Promise<SecretsWorld> {
  const world = await aSecretsWorld(start);
  for (const step of steps) {
    const [kind, actor] = typeof step === 'string' ? ([step, 'ci'] as const) : step;
    await ACTIONS[kind](world, actor);
    await world.checkStore();
  }
  return world;
}

/** Each of these lost or misplaced a secret in skep 0.10. */
const PINNED: readonly (readonly [title: string, Start['main'], Start['stored'], ...Step[]])[] = [
  ['dropped references', '.env', '0.10', 'drop the worker', 'fail, and revert', 'restore the references'],
  ['a removed entry', 'prod.env', 'current', 'remove the entry', 'rename the entry'],
  ['a rollback', '.env', 'current', 'rotate the password in a URL', 'roll back', 'purge', 'release', 'purge'],
  ['one name in two files', 'web.env', 'current', ['set an ambiguous variable', 'ben'], 'set an overridden variable'],
  ['accidents in the releasing directory', '.env', 'current', 'empty .env', 'commit and untrack .env'],
  [
    'conversions',
    '.env',
    'converted',
    ['drop the worker', 'no git'],
    'switch released off and on',
    'restore the references',
  ],
];

describe('the secrets of a released stack', () => {
  // Leaves git on the PATH, but not the docker client, whose dry runs cost much of the time and decide nothing here.
  beforeAll(() => {
    vi.stubEnv('PATH', execFileSync('git', ['--exec-path'], { encoding: 'utf8' }).trim());
    return () => void vi.unstubAllEnvs();
  });

  for (const [title, main, stored, ...steps] of PINNED)
    it(`survive ${title}`, async () => void (await play({ main, stored }, steps)));

  const start = fc.record({
    main: fc.constantFrom<Start['main']>('.env', 'prod.env', 'web.env'),
    stored: fc.constantFrom<Start['stored']>('current', '0.10', 'converted'),
  });
  const step = fc.tuple(fc.constantFrom(...(Object.keys(ACTIONS) as Kind[])), fc.constantFrom(...ACTORS));
  const sequence = fc.record({ start, steps: fc.array(step, { minLength: 5, maxLength: 7 }) });
  // One test for each sequence, so that each has its own time limit, and removes its clones.
  for (const [i, { start: first, steps }] of fc.sample(sequence, { numRuns: SEQUENCES, unbiased: true }).entries())
    it(`survive sequence ${i}, from ${first.main} (${first.stored}): ${steps.map((one) => one.join(' by ')).join('; ')}`, async () => {
      await (await play(first, steps)).checkRebuild();
    });
});
