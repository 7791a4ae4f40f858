import fc from 'fast-check';
import { expect, it } from 'vitest';
import { aReleasedTeam, composeWith, DEVELOPMENT_ENV, type RunOptions, type Team } from '../support/team.ts';

/** Two laptops and a pipeline release one stack in random order. `SKEP_TEST_SEQUENCES` sets the number of sequences. */

const SEQUENCES = Number(process.env.SKEP_TEST_SEQUENCES ?? 3);

const laptop = fc.constantFrom('ana' as const, 'ben' as const);
const actor = fc.constantFrom('ana' as const, 'ben' as const, 'ci' as const);
const run = fc.record({
  actor,
  flag: fc.constantFrom('none', 'none', 'replace', 'force', 'no-build', 'rotate'),
  /** What happens between the run's last read and its publication. */
  meanwhile: fc.constantFrom(null, null, 'ci' as const, 'kill' as const),
});
const edit = fc.record({
  actor: laptop,
  kind: fc.constantFrom('merge', 'merge', 'branch', 'squash', 'pull', 'experiment', 'edit the spec'),
});
const round = fc.record({ edits: fc.array(edit, { minLength: 1, maxLength: 2 }), run });

type Clone = Team['ana'];
class Killed extends Error {}

async function applyEdit(clone: Clone, kind: string, n: number): Promise<void> {
  const code = { 'compose.yaml': composeWith(n) };
  if (kind === 'experiment') return clone.write(code);
  if (kind === 'branch') return clone.commit(`Branch ${n}`, code);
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

function productionOf(team: Team) {
  const { commit, entry, releasedBy, imageCommits } = team.release();
  const timeout = Number.parseInt(String(team.spec().spec.stacks?.[0]?.timeout), 10);
  const image = entry.built?.web;
  return {
    commit,
    image,
    imageCommit: imageCommits.web,
    releasedBy,
    timeout,
    env: team.released('.env'),
    sequence: team.sequence(),
  };
}

/** Runs one deployment, and checks it against the state of production just before its publication. */
async function checkRun(
  team: Team,
  user: string,
  clone: Clone,
  flag: string,
  n: number,
  meanwhile?: () => Promise<unknown>,
) {
  let before = productionOf(team);
  let hash = team.stack()?.hash;
  let hasRaced = false;
  const options: RunOptions = {
    isReplacing: flag === 'replace',
    isForced: flag === 'force',
    ...((flag === 'no-build' || flag === 'rotate') && { buildMode: 'none' }),
    ...(flag === 'rotate' && { secrets: ['STRIPE_KEY'], env: { STRIPE_KEY: `swordfish${n}0` } }),
    async beforePublish() {
      await meanwhile?.();
      hasRaced = before.sequence !== team.sequence();
      before = productionOf(team);
      hash = team.stack()?.hash;
    },
  };
  const status = clone.git('status', '--porcelain');
  const { code, output } = await clone.deploy(options).catch((error) => {
    if (!(error instanceof Killed)) throw error;
    return { code: null, output: '' };
  });
  const after = productionOf(team);
  expect(output).not.toMatch(/swordfish|minnow|127\.0\.0\.1:0/);
  expect(clone.git('status', '--porcelain')).toBe(status);
  const isDescendant = team.isAncestor(before.commit?.commit ?? '', clone);
  if (code !== 0) {
    expect(after, output).toEqual(before);
    if (code !== null)
      expect([isDescendant, !hasRaced && output.includes('Not built')], output).toEqual([false, false]);
    return false;
  }
  expect([after.commit?.commit, after.commit?.isDirty]).toEqual([clone.head(), status !== '']);
  expect(after.env).toBe(flag === 'rotate' ? before.env.replace(/KEY=.*/, `KEY=swordfish${n}0`) : before.env);
  expect(after.timeout).toBeGreaterThanOrEqual(before.timeout);
  if (options.buildMode) expect([after.image, after.imageCommit]).toEqual([before.image, before.imageCommit]);
  else if (after.image !== before.image) expect(after.imageCommit).toEqual(after.commit);
  expect(team.released('compose.yaml')).toBe(clone.read('compose.yaml'));
  const hasContent = clone.git('log', '--format=%T').includes(before.commit?.tree ?? '');
  const isOwn = user !== 'ci' && before.releasedBy === user;
  expect(isDescendant || hasContent || isOwn || before.commit?.isDirty || flag === 'replace', output).toBe(true);
  const { status: cluster } = team.sim.status();
  expect([team.stack()?.state, cluster.services?.[0]?.image]).toEqual(['Healthy', after.image]);
  expect(/restart web/.test(output.split('Checking this release again').at(-1) ?? ''), output).toBe(
    team.stack()?.hash !== hash,
  );
  return true;
}

it('changes images, secrets, the commit and the spec only as each run was told to', async () => {
  let releases = 0;
  await fc.assert(
    fc.asyncProperty(fc.array(round, { minLength: 4, maxLength: 6 }), async (rounds) => {
      const team = await aReleasedTeam();
      const laptops = { ana: team.ana, ben: team.clone('ben') };
      laptops.ben.write({ '.env': DEVELOPMENT_ENV });
      let n = 0;
      for (const {
        edits,
        run: { actor: user, flag, meanwhile },
      } of rounds) {
        for (const { actor: editor, kind } of edits) await applyEdit(laptops[editor], kind, ++n);
        const interruptions = {
          ci: () => checkRun(team, 'ci', team.runner(), 'none', ++n),
          kill: () => Promise.reject(new Killed()),
        };
        const clone = user === 'ci' ? team.runner() : laptops[user];
        if (await checkRun(team, user, clone, flag, ++n, meanwhile ? interruptions[meanwhile] : undefined))
          releases += 1;
      }
    }),
    { numRuns: SEQUENCES, endOnFailure: true },
  );
  expect(releases).toBeGreaterThan(0);
});
