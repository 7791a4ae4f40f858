import fc from 'fast-check';
import { expect, it } from 'vitest';
import { aSharedController, type Checkout, MON_FILE, type SharedController, takeOffer } from './support/projects.ts';

/**
 * The shop's main has a released stack and a stack file, which mounts a directory. Its laptop and a second repository send things that main never
 * gets. `SKEP_TEST_SEQUENCES` sets the number of sequences.
 */

const MAX_ADVICE_STEPS = 8;
const SEQUENCES = Number(process.env.SKEP_TEST_SEQUENCES ?? 2);

const SETTINGS = ['metadata', 'engine'];
/** An edit adds this file to the mounted directory, or deletes it. */
const RULE = 'stacks/mon/rules/b.yml';
const FILES = [MON_FILE, RULE];
const SUBJECTS = [...SETTINGS, 'shop', 'mon', ...FILES];
const monWith = (n: number): string => `services: {web: {image: "mon:${n}", volumes: ["./rules:/etc/rules:ro"]}}\n`;
const nameOf = (subject: string): string => (subject === 'shop' || subject === 'mon' ? `stacks.${subject}` : subject);

const step = fc.record({
  kind: fc.constantFrom('commit', 'commit', 'revert', 'abandon', 'experiment', 'copy and revert', 'blog edits', 'trim'),
  subjects: fc.subarray(SUBJECTS, { minLength: 1 }),
  isPush: fc.boolean(),
  isReplacing: fc.boolean(),
});
type Step = typeof step extends fc.Arbitrary<infer T> ? T : never;

interface World {
  readonly controller: SharedController;
  /** The repository, in which main is checked out. */
  readonly main: Checkout;
  readonly laptop: Checkout;
  readonly blog: Checkout;
  /** By setting: the last version that a release of the blog has sent. Null if it has removed the setting. */
  readonly sentByBlog: Map<string, number | null>;
}

function edit(checkout: Checkout, subjects: readonly string[], n: number): void {
  checkout.edit(Object.fromEntries(subjects.flatMap((one) => (FILES.includes(one) ? [] : [[one, n]]))));
  if (subjects.includes(MON_FILE)) checkout.write(MON_FILE, monWith(n));
  if (!subjects.includes(RULE)) return;
  if (checkout.read(RULE)) return void checkout.git('rm', `clusters/${RULE}`);
  checkout.write(RULE, `${n}`);
  checkout.git('add', '--all');
}

const differencesOf = ({ controller, main }: World): readonly string[] =>
  SUBJECTS.filter((one) =>
    FILES.includes(one) ? main.read(one) !== controller.file(one) : main.versions()[one] !== controller.versions()[one],
  );

async function checkNoLoss({ controller, main }: World, act: () => Promise<unknown>): Promise<void> {
  const hadRule = controller.file(RULE) !== '';
  await act();
  if (hadRule && main.read(RULE)) expect(controller.file(RULE), 'nothing deletes a file that main has').not.toBe('');
}

/** A release deploys a stack's file only with that stack's entry. */
async function checkRelease({ controller }: World, checkout: Checkout, isReplacing = false) {
  const [entry, files] = [controller.versions().mon, FILES.map(controller.file)];
  const result = await checkout.release('shop', isReplacing);
  for (const file of FILES.filter((one, i) => controller.file(one) !== files[i])) {
    expect(controller.file(file), 'a release deletes no file of a mounted directory').not.toBe('');
    expect(controller.versions().mon, 'a file travels only with its part').not.toBe(entry);
    expect(checkout.planned()).toContain(file);
  }
  return result;
}

async function releaseBlog({ controller, blog, sentByBlog }: World): Promise<void> {
  const before = controller.versions();
  await blog.release();
  const after = controller.versions();
  for (const one of SETTINGS) if (after[one] !== before[one]) sentByBlog.set(one, after[one] ?? null);
}

async function apply(world: World, { kind, subjects, isPush }: Step, n: number): Promise<void> {
  const { controller, main, laptop, blog } = world;
  const before = controller.versions();
  const settings = subjects.filter((one) => SETTINGS.includes(one));
  if (kind === 'commit' || kind === 'revert') {
    edit(main, subjects, n);
    main.commit();
    if (kind === 'commit') return;
    await checkRelease(world, controller.job('shop'));
    main.git('revert', '--no-edit', 'HEAD');
  } else if (kind === 'abandon' || kind === 'experiment') {
    laptop.git('pull');
    laptop.git('checkout', '-b', `branch-${n}`);
    edit(laptop, subjects, n);
    if (kind === 'abandon') laptop.commit();
    await (isPush ? laptop.push() : checkRelease(world, laptop));
    laptop.git('checkout', '--force', 'main');
  } else if (kind === 'blog edits') {
    blog.commit({ metadata: before.metadata, engine: before.engine });
    blog.commit(Object.fromEntries(settings.map((one) => [one, n])));
    await releaseBlog(world);
  } else {
    // The copy is committed with a feature, which is then reverted.
    const copy = kind === 'trim' ? { shop: before.shop, mon: before.mon } : before;
    blog.commit({ ...copy, blog: n });
    await releaseBlog(world);
    const released = controller.versions();
    if (kind === 'trim') blog.commit({ shop: undefined, mon: undefined });
    else blog.git('revert', '--no-edit', 'HEAD');
    const own = SETTINGS.filter((one) => world.sentByBlog.get(one) === (released[one] ?? null));
    await releaseBlog(world);
    // The blog may undo a setting that it has sent itself.
    for (const part of [...SETTINGS, 'shop', 'mon'].filter((one) => !own.includes(one)))
      expect(controller.versions()[part], `a reverted copy leaves ${part} alone`).toBe(released[part]);
  }
}

/** Takes the first step towards the clone's version that `skep status` has printed. */
async function takeFirstStep(world: World, clone: Checkout, output: string): Promise<void> {
  if (output.includes('To deploy yours instead')) {
    takeOffer({ output });
    clone.git('add', '--all');
    clone.commit();
    clone.git('revert', '--no-edit', 'HEAD');
  } else if (output.includes('skep deploy demo --name shop --replace')) await clone.release('shop', true);
  // The entry of a repository without a remote may be one that this clone has not pulled.
  else if (output.includes('prints a command that adds the entry')) takeOffer(await clone.push());
  else if (output.includes('rename the mounted directory')) {
    clone.git('mv', 'clusters/stacks/mon/rules', 'clusters/stacks/mon/renamed');
    clone.write(MON_FILE, clone.read(MON_FILE).replace('./rules', './renamed'));
    clone.commit();
    world.main.write(MON_FILE, clone.read(MON_FILE));
  } else if (output.endsWith('skep push demo')) expect(await clone.push(), output).toMatchObject({ isRefused: false });
}

/** Follows `skep status` in a new clone of main until it names no difference. */
async function followAdvice(world: World): Promise<void> {
  const clone = world.controller.clone('shop');
  const outputs = [await clone.differences()];
  for (let output = outputs[0]; output && outputs.length <= MAX_ADVICE_STEPS; output = outputs.at(-1)) {
    await takeFirstStep(world, clone, output);
    outputs.push(await clone.differences());
  }
  expect([differencesOf(world), outputs.at(-1)], `the advice works: ${outputs.join('\n\n')}`).toEqual([[], '']);
}

it("leaves each of main's parts and files in effect after its job, or names it", async () => {
  const remotes = fc.constantFrom('both', 'only the shop');
  await fc.assert(
    fc.asyncProperty(fc.array(step, { minLength: 4, maxLength: 6 }), remotes, async (steps, withRemote) => {
      const controller = aSharedController();
      const main = controller.repository('shop', { shop: 1, mon: 1 });
      main.write(MON_FILE, monWith(0));
      for (const path of ['stacks/mon/rules/a.yml', RULE]) main.write(path, path);
      main.git('add', '--all');
      main.commit();
      await main.push();
      await main.release();
      const blog = controller.repository('blog', { blog: 1 }, withRemote === 'both');
      await blog.release();
      const world = { controller, main, laptop: controller.clone('shop'), blog, sentByBlog: new Map() };
      let n = 1;
      for (const one of steps) {
        await checkNoLoss(world, () => apply(world, one, ++n));
        const job = controller.job('shop');
        const { isRefused, output } = await checkRelease(world, job, one.isReplacing);
        const differing = differencesOf(world);
        if (!isRefused) for (const each of differing) expect(output, 'the job names it').toContain(nameOf(each));
        world.laptop.git('pull');
        for (const checkout of [job, world.laptop]) {
          const lines = await checkout.differences();
          const named = SUBJECTS.filter((each) => lines.includes(`${nameOf(each)} (`));
          expect(named, `the status names exactly the differences: ${lines}`).toEqual(differing);
        }
        expect(controller.versions().blog).toBeDefined();
      }
      await checkNoLoss(world, () => followAdvice(world));
    }),
    { numRuns: SEQUENCES, endOnFailure: true },
  );
});
