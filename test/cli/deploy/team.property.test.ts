import fc from 'fast-check';
import { expect, it } from 'vitest';
import { rollbackRequestOf } from '../../../src/model/stack.ts';
import { aReleasedTeam, composeWith, DEVELOPMENT_ENV, type RunOptions, type Team } from '../support/team.ts';

/**
 * Two laptops and a pipeline release, push and roll back one stack in random order. `SKEP_TEST_SEQUENCES` sets the number
 * of sequences.
 */

const SEQUENCES = Number(process.env.SKEP_TEST_SEQUENCES ?? 3);

const laptop = fc.constantFrom('ana' as const, 'ben' as const);
const edit = fc.record({
  actor: laptop,
  kind: fc.constantFrom(
    ...['merge', 'merge', 'merge', 'branch', 'squash', 'pull', 'edit the spec', 'edit the spec'],
    ...['experiment', 'experiment on a branch', 'stash', 'clean'],
  ),
});
const operation = fc.record({ actor: laptop, kind: fc.constantFrom('push', 'push --force', 'rollback', 'rollback') });
const run = fc.record({
  actor: fc.constantFrom('ana' as const, 'ben' as const, 'ci' as const),
  flag: fc.constantFrom('none', 'none', 'replace', 'force', 'no-build', 'rotate'),
  /** What happens between the run's last read and its publication. */
  meanwhile: fc.constantFrom(null, null, 'ci' as const, 'kill' as const, 'push' as const),
});
const round = fc.record({
  edits: fc.array(edit, { minLength: 1, maxLength: 2 }),
  run,
  afterwards: fc.option(operation, { freq: 2 }),
});

type Clone = Team['ana'];
class Killed extends Error {}

async function applyEdit(clone: Clone, kind: string, n: number): Promise<void> {
  const code = { 'compose.yaml': composeWith(n) };
  if (kind === 'experiment') return clone.write(code);
  if (kind === 'branch') return clone.commit(`Branch ${n}`, code);
  if (kind === 'experiment on a branch') return clone.commit(`Branch ${n}`).then(() => clone.write(code));
  if (kind === 'stash') return void clone.git('stash', '--include-untracked');
  // This also deletes .env and the state directory.
  if (kind === 'clean') return void clone.git('clean', '-xdf');
  const own = clone.read('compose.yaml');
  clone.git('fetch');
  clone.git('reset', '--hard', 'origin/main');
  if (kind === 'pull') return;
  const spec = clone
    .read('clusters/demo.yaml')
    .replace(/ *timeout: .*\n/, '')
    .replace(/^( *)released: true\n/m, `$&$1timeout: ${10 + n}m\n`);
  const files = { merge: code, squash: { 'compose.yaml': own }, 'edit the spec': { 'clusters/demo.yaml': spec } }[kind];
  await clone.commit(`${kind} ${n}`, files);
  clone.git('push');
}

const timeoutIn = (spec: string): number => Number(/timeout: (\d+)m/.exec(spec)?.[1] ?? 0);

function productionOf(team: Team) {
  const { commit, entry, imageCommits } = team.release();
  const release = {
    commit,
    image: entry.built?.web,
    imageCommit: imageCommits.web,
    compose: team.released('compose.yaml'),
    env: team.released('.env'),
  };
  return { release, timeout: timeoutIn(team.specText()), sequence: team.sequence() };
}

const runningImageOf = (team: Team) => team.sim.status().status.services?.[0]?.image;

/** What the test knows independently of skep. */
interface World {
  readonly team: Team;
  /** The clone that last changed the release. */
  maker: Clone;
  /** The hash of the Compose file in the release's commit. */
  code: string;
  /** A release has taken the entry back, so a later edit may be in conflict with it. */
  hasReplacedEntry?: true;
  /** Every image that a release has had. */
  readonly images: Set<string | undefined>;
}

/** A push never changes the release or the image, and without `--force` loses no edit of the spec. */
async function checkPush({ team }: World, clone: Clone, force: boolean): Promise<void> {
  const before = productionOf(team);
  const image = runningImageOf(team);
  const refusal = await clone.push(force).catch((error: Error) => error);
  await team.reconcile(2);
  const after = productionOf(team);
  expect([after.release, runningImageOf(team)]).toEqual([before.release, image]);
  if (refusal)
    expect([force, refusal.message, after]).toEqual([false, expect.stringContaining('Nothing was sent'), before]);
  else expect(after.timeout).toBe(timeoutIn(clone.read('clusters/demo.yaml')));
  if (!force) expect(after.timeout).toBeGreaterThanOrEqual(before.timeout);
}

/** Rolls the stack back, or ends its rollback. Neither changes the release. */
async function checkRollback({ team, images }: World, n: number): Promise<void> {
  const before = productionOf(team);
  const stack = team.stack();
  if (!stack?.rollback && !stack?.lastHealthy) return;
  const request = { id: `rollback-${n}`, by: 'ana', at: team.sim.clock.now(), reason: null, until: null };
  const scope = stack.rollback && { cancel: true as const };
  team.sim.intents.push({ ...request, kind: 'rollback', change: rollbackRequestOf(stack), ...scope });
  await team.reconcile(2);
  for (let pass = 0; pass < 100 && team.stack()?.state === 'Deploying'; pass++) await team.reconcile();
  expect([productionOf(team), team.stack()?.state]).toEqual([before, stack.rollback ? 'Healthy' : 'RolledBack']);
  expect(stack.rollback ? [before.release.image] : [...images]).toContain(runningImageOf(team));
}

/** Runs one deployment, and checks it against the state of production just before its publication. */
async function checkRun(world: World, clone: Clone, flag: string, n: number, meanwhile?: () => Promise<unknown>) {
  const { team } = world;
  const observe = () => ({ production: productionOf(team), stack: team.stack(), running: runningImageOf(team) });
  const first = observe();
  let last = first;
  const options: RunOptions = {
    isReplacing: flag === 'replace',
    isForced: flag === 'force',
    ...((flag === 'no-build' || flag === 'rotate') && { buildMode: 'none' }),
    ...(flag === 'rotate' && { secrets: ['STRIPE_KEY'], env: { STRIPE_KEY: `swordfish${n}0` } }),
    async beforePublish() {
      await meanwhile?.();
      last = observe();
    },
  };
  const status = clone.git('status', '--porcelain');
  const { code, output } = await clone.deploy(options).catch((error) => {
    if (!(error instanceof Killed)) throw error;
    return { code: null, output: '' };
  });
  const { production, stack, running } = last;
  const before = production.release;
  const { release: after, timeout, sequence } = productionOf(team);
  expect(output).not.toMatch(/swordfish|minnow|127\.0\.0\.1:0/);
  expect(clone.git('status', '--porcelain')).toBe(status);
  const isDescendant = team.isAncestor(before.commit?.commit ?? '', clone);
  // A plan is not printed again if a lost race has not changed it.
  const lastPlan =
    output.split('Checking this release again').findLast((part) => /Changes[:,]|None of them/.test(part)) ?? '';
  const isHeld = lastPlan.includes('will hold');
  if (code === null || (code !== 0 && sequence === production.sequence)) {
    expect([productionOf(team), runningImageOf(team)], output).toEqual([production, running]);
    if (code === null) return false;
    const hasOlderSpec =
      /Both .* have changed/.test(output) &&
      (world.hasReplacedEntry || timeoutIn(clone.read('clusters/demo.yaml')) < timeout);
    const hasUndoneKey = stack?.rollback?.cancelSteps?.some(({ changes }) => changes?.includes('variable STRIPE_KEY'));
    const isRolledBack = stack?.rollback && (options.buildMode || hasUndoneKey);
    expect(!isDescendant || hasOlderSpec || isRolledBack, output).toBeTruthy();
    if (first.production.sequence === sequence) expect(output).not.toContain('Not built');
    return false;
  }
  expect([after.commit?.commit, after.commit?.isDirty]).toEqual([clone.head(), status !== '']);
  expect(after.env).toBe(flag === 'rotate' ? before.env.replace(/KEY=.*/, `KEY=swordfish${n}0`) : before.env);
  expect(after.compose).toBe(clone.read('compose.yaml'));
  // The entry goes back only with the code.
  if (timeout < production.timeout) {
    expect([flag === 'replace' || !isDescendant, timeout]).toEqual([true, timeoutIn(clone.read('clusters/demo.yaml'))]);
    world.hasReplacedEntry = true;
  }
  if (options.buildMode) expect([after.image, after.imageCommit]).toEqual([before.image, before.imageCommit]);
  else if (after.image !== before.image) expect(after.imageCommit).toEqual(after.commit);
  // A squash onto a branch that has moved has another tree, but the same code.
  const hasContent = clone.git('log', '--raw', '--no-abbrev').includes(world.code);
  world.code = clone.git('rev-parse', 'HEAD:compose.yaml');
  expect(isDescendant || hasContent || world.maker === clone || flag === 'replace', output).toBe(true);
  const isRotation = flag === 'rotate' && after.compose === before.compose;
  if (!isRotation && JSON.stringify(after) !== JSON.stringify(before)) world.maker = clone;
  world.images.add(after.image);

  // Only the files from which the stack is rolled back are held, and the plan says so.
  expect([code, isHeld], output).toEqual(stack?.rollback && team.stack()?.hash === stack.hash ? [1, true] : [0, false]);
  expect([team.stack()?.state, runningImageOf(team)]).toEqual(
    isHeld ? ['RolledBack', running] : ['Healthy', after.image],
  );
  if (isHeld || stack?.rollback) return !isHeld;
  const isChanged = team.stack()?.hash !== stack?.hash;
  expect(/restart web/.test(lastPlan), output).toBe(isChanged);
  if (isChanged) expect(team.sim.status().status.deployments?.[0]?.commit).toBe(clone.head());
  return true;
}

it('changes images, secrets, the commit and the spec only as each command was told to', async () => {
  let releases = 0;
  await fc.assert(
    fc.asyncProperty(fc.array(round, { minLength: 4, maxLength: 5 }), async (rounds) => {
      const team = await aReleasedTeam();
      const world: World = {
        team,
        maker: team.ana,
        code: team.ana.git('rev-parse', 'HEAD:compose.yaml'),
        images: new Set([runningImageOf(team)]),
      };
      const laptops = { ana: team.ana, ben: team.clone('ben') };
      laptops.ben.write({ '.env': DEVELOPMENT_ENV });
      let n = 0;
      for (const { edits, run: command, afterwards } of rounds) {
        for (const { actor, kind } of edits) await applyEdit(laptops[actor], kind, ++n);
        const interruptions = {
          ci: () => checkRun(world, team.runner(), 'none', ++n),
          kill: () => Promise.reject(new Killed()),
          push: () => checkPush(world, laptops.ben, false),
        };
        const clone = command.actor === 'ci' ? team.runner() : laptops[command.actor];
        const meanwhile = command.meanwhile ? interruptions[command.meanwhile] : undefined;
        if (await checkRun(world, clone, command.flag, ++n, meanwhile)) releases += 1;
        if (afterwards?.kind === 'rollback') await checkRollback(world, ++n);
        else if (afterwards) await checkPush(world, laptops[afterwards.actor], afterwards.kind === 'push --force');
      }
      for (const clone of Object.values(laptops))
        expect(clone.git('log', '--all', '--patch')).not.toMatch(/swordfish|minnow/);
    }),
    { numRuns: SEQUENCES, endOnFailure: true },
  );
  expect(releases).toBeGreaterThan(0);
});
