import { execSync } from 'node:child_process';
import { chmodSync, existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import fc from 'fast-check';
import { expect, it } from 'vitest';
import { aProject, WRITTEN } from '../support/compose-project.ts';

/** Random sequences of edits and runs of `skep deploy`. `SKEP_TEST_SEQUENCES` sets their number. */

const SEQUENCES = Number(process.env.SKEP_TEST_SEQUENCES ?? 8);
const SECRET = 'swordfish';

const PROJECT = {
  'compose.yaml': `services:
  web: {image: web, volumes: ["./conf:/conf:ro", "./site:/html", "./uploads:/uploads"]}
  search: {image: search, profiles: [search]}`,
  'compose.prod.yaml': '{}',
  'conf/public': 'hello',
  'site/index.html': 'hello',
  '.env': `KEY=${SECRET}`,
  'prod.env': `KEY=${SECRET}`,
  '.gitignore': '*.env\n*.local\n',
  '.gitattributes': '*.crypt filter=git-crypt\n',
};

async function aShop() {
  const project = await aProject();
  const at = (path: string): string => join(project.harness.dir, 'shop', path);
  const sh = (line: string): string => execSync(line, { cwd: project.harness.dir }).toString();
  const put = (files: Readonly<Record<string, string>>) => project.put('shop', files);
  const track = (path: string) => sh(`git -C shop add ${path}`);
  await put(PROJECT);
  sh(
    'git init -q clusters && git init -q shop && git -C shop remote add origin git@git.test:shop && git -C shop add .',
  );
  return { ...project, at, sh, track, write: put };
}
type Shop = Awaited<ReturnType<typeof aShop>>;

/** `n` makes a name or a content unique. Each secret is private for one reason only. */
const EDITS: Readonly<Record<string, (shop: Shop, n: number) => unknown>> = {
  'add a development override': ({ write }) => write({ 'compose.override.yaml': 'services: {web: {user: dev}}' }),
  'remove the override': ({ at }) => rmSync(at('compose.override.yaml'), { force: true }),
  'remove the production file': ({ at }) => rmSync(at('compose.prod.yaml'), { force: true }),
  'rename the project': ({ write }, n) => write({ '.env': `KEY=${SECRET}\nCOMPOSE_PROJECT_NAME=shop${n}` }),
  'set COMPOSE_FILE': ({ write }) => write({ '.env': `KEY=${SECRET}\nCOMPOSE_FILE=compose.yaml:compose.prod.yaml` }),
  'remove the site': ({ at }) => rmSync(at('site'), { recursive: true, force: true }),
  'build the site': ({ write }, n) => write({ 'site/index.html': `hello ${n}` }),
  'upload a file': ({ write }, n) => write({ [`uploads/${n}`]: SECRET }),
  'add an ignored secret': ({ write }, n) => write({ [`conf/${n}.local`]: SECRET }),
  'add an untracked secret': ({ write }, n) => write({ [`conf/${n}`]: SECRET }),
  'add a filtered secret': ({ write, track }, n) =>
    write({ [`conf/${n}.crypt`]: SECRET }).then(() => track(`conf/${n}.crypt`)),
  async 'add an owner-only secret'({ write, track, at }, n) {
    await write({ [`conf/${n}`]: SECRET });
    chmodSync(at(`conf/${n}`), 0o600);
    track(`conf/${n}`);
  },
  'put a secret into the copy': ({ put, spec }, n) =>
    put(`clusters/stacks/${spec().stacks?.[0].name ?? 'shop'}`, { [`${n}.env`]: SECRET }),
};

/** Each flag, and the field of the entry that it may change. */
const FLAGS = [
  ['name', ['--name', 'store']],
  ['compose', ['-f', 'compose.yaml', '-f', 'compose.prod.yaml']],
  ['env', ['--env', 'prod.env']],
  ['profiles', ['--profile', 'search']],
  ['data', ['--data', './site', '--empty']],
] as const;

const step = fc.record({
  edits: fc.subarray(Object.keys(EDITS), { maxLength: 3 }),
  flags: fc.subarray([...FLAGS], { maxLength: 2 }),
});

interface Entry {
  readonly name: string;
  readonly compose: readonly string[];
  readonly [field: string]: unknown;
}

it('changes no choice that the operator did not change, and stages no secret', async () => {
  let laterRuns = 0;
  await fc.assert(
    fc.asyncProperty(fc.array(step, { minLength: 3, maxLength: 5 }), async (steps) => {
      const shop = await aShop();
      const entries = (): readonly Entry[] => shop.spec().stacks ?? [];
      let n = 0;
      for (const { edits, flags } of steps) {
        for (const edit of edits) await EDITS[edit]?.(shop, n++);
        const before = entries();
        const code = await shop.harness.run('deploy', 'prod', 'shop', '--yes', ...flags.flatMap(([, words]) => words));
        const after = entries();
        if (code !== WRITTEN) {
          expect([code, after]).toEqual([2, before]);
          continue;
        }
        const named: readonly string[] = flags.map(([field]) => field);
        // Flags can select another project of the directory, and so another stack.
        if (before.length > 0 && !['name', 'compose', 'env'].some((field) => named.includes(field)))
          expect(after.length).toBe(before.length);
        for (const [index, entry] of before.entries()) {
          // Under Compose too, a default override applies only while it exists.
          const hasOverride = existsSync(shop.at('compose.override.yaml'));
          const choicesOf = ({ compose, privateFiles: _, ...rest }: Entry) =>
            Object.entries({ ...rest, compose: compose.filter((path) => hasOverride || !path.includes('override')) })
              .filter(([field]) => field === 'name' || !named.includes(field))
              .sort();
          expect(choicesOf(after[index] as Entry)).toEqual(choicesOf(entry));
          laterRuns += 1;
        }
        const add = shop
          .output()
          .match(/(?<=this version: ).*/g)
          ?.at(-1);
        expect(shop.sh(`${add} && git -C clusters grep --cached -e ""`)).not.toContain(SECRET);
      }
    }),
    { numRuns: SEQUENCES },
  );
  expect(laterRuns).toBeGreaterThan(0);
});
