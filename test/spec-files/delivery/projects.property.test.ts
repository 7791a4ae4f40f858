import fc from 'fast-check';
import { expect, it } from 'vitest';
import {
  aSharedController,
  type Checkout,
  type SharedController,
  takeOffer,
  threeProjects,
  type Versions,
  WIKI_FILE,
  wikiWith,
} from './support/projects.ts';

/**
 * Three repositories, a staging branch and a second clone change one spec in random order. `SKEP_TEST_SEQUENCES` sets the
 * number of sequences.
 */

const SEQUENCES = Number(process.env.SKEP_TEST_SEQUENCES ?? 2);

const SETTINGS = ['metadata', 'engine'];
const OWNERS: Readonly<Record<string, string>> = { shop: 'shop', staging: 'shop', blog: 'blog', wiki: 'wiki' };
const PARTS = [...SETTINGS, ...Object.keys(OWNERS)];
const nameOf = (part: string): string => (SETTINGS.includes(part) ? part : `stacks.${part}`);

const actorName = fc.constantFrom(...(['shop', 'staging', 'blog', 'wiki', 'colleague'] as const));
const step = fc.record({
  actor: actorName,
  edit: fc.constantFrom('none', 'own', 'all', 'other', 'all', 'revert', 'trim', 'delete', 'squash', 'as 0.11'),
  part: fc.constantFrom(...SETTINGS, ...PARTS),
  isCommitted: fc.constantFrom(true, true, false),
  command: fc.constantFrom('release', 'release', 'job', 'replace', 'push', 'push'),
  rival: fc.option(actorName, { freq: 2 }),
});
type Step = typeof step extends fc.Arbitrary<infer T> ? T : never;

/** What the test knows about a directory, independently of skep. */
interface Actor {
  readonly checkout: Checkout;
  readonly stack: string;
  /** Each version of its file, oldest first. */
  readonly files: Versions[];
  /** The parts that it has edited, and that the controller has not had since. */
  readonly unsent: Set<string>;
}

const differences = (a: Versions, b: Versions) => PARTS.filter((part) => a[part] !== b[part]);

function change({ checkout, files, unsent }: Actor, changes: Versions): void {
  const before = checkout.versions();
  checkout.edit(changes);
  files.push(checkout.versions());
  for (const part of differences(before, checkout.versions())) unsent.add(part);
}

async function applyEdit(controller: SharedController, actor: Actor, { edit, part, isCommitted }: Step, n: number) {
  const { checkout, stack, files } = actor;
  const mine = checkout.versions();
  if (edit === 'own' || edit === 'squash') change(actor, { [stack]: n });
  if (edit === 'own' && stack === 'wiki') checkout.write(WIKI_FILE, wikiWith(n));
  if (edit === 'other' && mine[part] !== undefined) change(actor, { [part]: n });
  if (edit === 'all') change(actor, Object.fromEntries(Object.keys(mine).map((one) => [one, n])));
  if (edit === 'revert') {
    const earlier = files.findLast((file) => file[stack] !== mine[stack] || file.engine !== mine.engine) ?? mine;
    change(actor, { [stack]: earlier[stack] ?? n, engine: earlier.engine });
  }
  if (edit === 'trim')
    for (const [entry, owner] of Object.entries(OWNERS))
      if (owner !== OWNERS[stack]) change(actor, { [entry]: undefined });
  if (edit === 'delete') change(actor, { [stack === 'shop' ? 'staging' : 'engine']: undefined });
  if (edit === 'as 0.11') {
    // That version needs the controller's whole spec.
    change(actor, { ...Object.fromEntries(PARTS.map((one) => [one, controller.versions()[one]])), [stack]: n });
    checkout.commit();
    await checkout.publishAs011(stack === 'wiki' ? undefined : stack);
    actor.unsent.clear();
  }
  // The commit that the controller has recorded leaves the history.
  if (edit === 'squash') checkout.git('commit', '--amend', '--allow-empty', '--message', 'Squashed');
  if (isCommitted) checkout.commit();
}

/** Runs a command, and checks it against the spec just before its publication. */
async function checkCommand(
  controller: SharedController,
  actor: Actor,
  command: string,
  meanwhile?: () => Promise<void>,
) {
  const { stack, files, unsent } = actor;
  const mine = actor.checkout.versions();
  const isPush = command === 'push' || stack === 'wiki' || mine[stack] === undefined;
  const isJob = command === 'job' && stack === 'blog' && actor.checkout.git('status', '--porcelain') === '';
  const checkout = isJob ? controller.job('blog') : actor.checkout;
  const run = () => (isPush ? checkout.push() : checkout.release(stack, command === 'replace'));
  let [before, layer] = [controller.versions(), controller.layer()];
  controller.raceWith(async () => {
    await meanwhile?.();
    [before, layer] = [controller.versions(), controller.layer()];
  });
  const result = await run();
  controller.raceWith(undefined);
  const after = controller.versions();
  const { output } = result;
  const context = JSON.stringify({ stack, isPush, mine, before, after, output });
  const isFresh = (part: string): boolean =>
    mine[part] !== undefined && files.findIndex((file) => file[part] === mine[part]) === files.length - 1;

  if (result.isRefused) {
    expect(controller.layer(), `a refusal changes nothing: ${context}`).toBe(layer);
    const isBehindOwnRepository = isPush && OWNERS[stack] === 'shop';
    // A pipeline cannot know that a late commit has what its author sent before.
    expect(unsent.size > 0 || isBehindOwnRepository || isJob, `only an edit is refused: ${context}`).toBe(true);
    if (PARTS.some((part) => part in OWNERS && part in before && !(part in mine)))
      expect(output).not.toContain('--force');
    if (isJob) return;
    takeOffer(result);
    checkout.commit();
    const taken = checkout.versions();
    for (const part of differences(mine, taken)) {
      if (unsent.has(part) && isFresh(part))
        expect(output, `the advice discards only a refused edit: ${context}`).toContain(nameOf(part));
      expect(taken[part], `the advice takes only the controller's parts: ${context}`).toBe(before[part]);
      unsent.delete(part);
    }
    files.push(taken);
    expect((await run()).isRefused, `the advice works: ${context}`).toBe(false);
    for (const part of differences(before, controller.versions()))
      expect(controller.versions()[part], context).toBe(mine[part]);
    return;
  }

  for (const part of differences(before, after)) {
    expect(after[part], `${part} changes only to the actor's version: ${context}`).toBe(mine[part]);
    const isOwnEntry = !isPush && part === stack;
    if (isOwnEntry && (before[part] === undefined || command === 'replace')) continue;
    const hasSeen = before[part] === undefined || files.some((file) => file[part] === before[part]);
    expect(hasSeen && unsent.has(part), `${part} was seen and edited: ${context}`).toBe(true);
    if (!isPush && stack === 'staging') expect(part, `staging changes only its entry: ${context}`).toBe(stack);
    if (part in OWNERS && after[part] === undefined)
      expect(OWNERS[part], `only its repository removes ${part}: ${context}`).toBe(OWNERS[stack]);
    else if (!isPush) expect([stack, 'wiki', ...SETTINGS], `no other released entry: ${context}`).toContain(part);
  }
  for (const part of unsent) {
    // A version that the controller had before counts as outdated, and a release is silent about what it never sends.
    if (after[part] === mine[part]) unsent.delete(part);
    else if (isFresh(part) || (isPush && mine[part] !== undefined))
      expect(output, `an edit arrives or is named: ${context}`).toContain(nameOf(part));
  }
  expect(
    [controller.spec() !== null, controller.file(WIKI_FILE)],
    `the spec is valid and has its files: ${context}`,
  ).toEqual([true, expect.stringContaining('wiki:')]);
  expect(await checkout.isAwaited(), `a wait ends: ${context}`).toBe(true);
  const text = controller.file('demo.yaml');
  expect([(await run()).isRefused, controller.file('demo.yaml')], `a repeated run sends nothing: ${context}`).toEqual([
    false,
    text,
  ]);
}

it('changes a part of the spec only as its sender has seen and edited it', async () => {
  await fc.assert(
    fc.asyncProperty(fc.array(step, { minLength: 8, maxLength: 10 }), fc.boolean(), async (steps, isWikiFrom011) => {
      const { controller, shop, blog, wiki } = await threeProjects(isWikiFrom011);
      const actorOf = (checkout: Checkout, stack: string): Actor => ({
        checkout,
        stack,
        files: [checkout.versions()],
        unsent: new Set(),
      });
      const actors = {
        shop: actorOf(shop, 'shop'),
        colleague: actorOf(controller.clone('shop'), 'shop'),
        staging: actorOf(controller.clone('shop'), 'staging'),
        blog: actorOf(blog, 'blog'),
        wiki: actorOf(wiki, 'wiki'),
      };
      actors.staging.checkout.git('checkout', '-b', 'staging');
      let n = 1;
      for (const one of steps) {
        await applyEdit(controller, actors[one.actor], one, ++n);
        const rival = one.rival && one.rival !== one.actor ? actors[one.rival] : null;
        await checkCommand(controller, actors[one.actor], one.command, async () => {
          if (!rival) return;
          await applyEdit(controller, rival, { ...one, edit: 'own' }, ++n);
          await checkCommand(controller, rival, 'release');
        });
      }
    }),
    { numRuns: SEQUENCES, endOnFailure: true },
  );
});

/** These properties have far fewer cases. */
const SHORT_RUNS = { numRuns: Math.ceil(SEQUENCES / 10), endOnFailure: true };
const REPOSITORIES = ['shop', 'blog', 'wiki'] as const;

it('gives edits of different parts the same result in any order', async () => {
  const repository = fc.constantFrom(...REPOSITORIES);
  const edits = fc.record({
    order: fc.shuffledSubarray([...REPOSITORIES], { minLength: 3 }),
    pushers: fc.subarray([...REPOSITORIES]),
    editors: fc.record({ engine: repository, metadata: repository }),
  });
  await fc.assert(
    fc.asyncProperty(edits, async ({ order, pushers, editors }) => {
      const { controller, ...checkouts } = await threeProjects();
      for (const name of order) checkouts[name].commit({ [name]: 2 });
      for (const [part, name] of Object.entries(editors)) checkouts[name].commit({ [part]: 2 });
      for (const name of order)
        await (name === 'wiki' || pushers.includes(name) ? checkouts[name].push() : checkouts[name].release());
      expect(Object.entries(controller.versions()).join(' ')).toBe(
        'metadata,2 engine,2 shop,2 staging,1 blog,2 wiki,2',
      );
    }),
    SHORT_RUNS,
  );
});

it("sends a single project's committed spec whole, as skep 0.11 does", async () => {
  const edit = fc.record({
    part: fc.constantFrom(...SETTINGS, 'shop'),
    isJob: fc.boolean(),
    command: fc.constantFrom(...(['release', 'push', 'publishAs011'] as const)),
  });
  await fc.assert(
    fc.asyncProperty(fc.array(edit, { minLength: 6, maxLength: 8 }), async (edits) => {
      const controller = aSharedController();
      const shop = controller.repository('shop', { engine: 1, shop: 1 });
      await shop.push();
      for (const { part, isJob, command } of edits) {
        // A part's second edit is a revert.
        shop.commit({ [part]: shop.versions()[part] === 1 ? 2 : 1 });
        await (isJob ? controller.job('shop') : shop)[command]();
        expect([controller.file('demo.yaml'), controller.layer()?.commit]).toEqual([
          shop.text(),
          shop.git('rev-parse', 'HEAD'),
        ]);
      }
    }),
    SHORT_RUNS,
  );
});
