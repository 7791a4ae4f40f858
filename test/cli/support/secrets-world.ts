// biome-ignore-all lint/suspicious/noTemplateCurlyInString: these are variables of Compose files
import { readdirSync, readFileSync, rmSync } from 'node:fs';
import { join, relative } from 'node:path';
import { expect } from 'vitest';
import { digestOf } from '../../../src/compose/content-digest.ts';
import { encodeFile } from '../../../src/spec-files/delivery/cluster-files.ts';
import { runningServicesOf } from './running-services.ts';
import { aTeam, type RunOptions, type Team } from './team.ts';

/**
 * A team, and a model of its stack's secrets that is independent of skep. Each secret value is unique, and starts with
 * `swordfish`; development values start with `minnow`. The invariants:
 *
 * 1. The stored secrets equal the model, which changes only by what a published run names or sends as its own edit.
 * 2. `skep secrets --save` returns every published version, unless it was purged or has had ten later ones.
 * 3. After a successful run, each service has the model's values and its commit's tracked files.
 * 4. The plan names exactly the variables that change. A value that a rollback took away returns only if it is named.
 * 5. A clone without secrets can release any commit. A refusal changes nothing, and its advice works.
 * 6. No value is in any output, the status or git. Git and the saved files rebuild the same values.
 */

export interface Start {
  /** The env file of `web`. With `prod.env`, the first run has `--env`. With `web.env`, there is no variables file. */
  readonly main: '.env' | 'prod.env' | 'web.env';
  /** The form of the first release. */
  readonly stored: 'current' | '0.10' | 'converted';
}
export const ACTORS = ['ana', 'ben', 'ci', 'kept workspace', 'no git'] as const;
export type Actor = (typeof ACTORS)[number];
type Clone = Team['ana'];
/** Null removes a file. */
type Changes = Readonly<Record<string, string | null>>;

export const INTACT = { hasWorker: true, optional: 'extra.env', hasKey: true, fails: false };
const SECRET = /swordfish|minnow/;

const variablesIn = (text = ''): Record<string, string> =>
  Object.fromEntries([...text.matchAll(/^(\w+)=(.*)$/gm)].map(([, name, value]) => [name, value]));
export const withValues = (text: string | undefined, values: object): string =>
  Object.entries({ ...variablesIn(text), ...values })
    .map(([name, value]) => `${name}=${value}\n`)
    .join('');

function trackedFilesOf(main: string, shape: typeof INTACT, version: number) {
  const web = {
    build: { context: '.', args: { CODE: `${version}` } },
    env_file: [main, { path: shape.optional, required: false }, 'settings.env'],
    environment: { FIXED_TOKEN: 'fixed', ...(main !== 'web.env' && { URL: 'postgres://app:${DB_PASSWORD}@db' }) },
    ...(shape.hasKey && { volumes: ['./master.key:/master.key:ro'] }),
    ...(shape.fails && { deploy: { labels: { 'skep.simulated': 'fails' } } }),
  };
  const worker = shape.hasWorker && { worker: { image: 'example.com/worker:1', env_file: 'worker.env' } };
  return {
    'compose.yaml': JSON.stringify({ name: 'shop', services: { web, ...worker } }),
    'settings.env': `COLOR=color${version}\n`,
    '.gitignore': '*.env\n!settings.env\n*.key\n/.skep/\n',
    '.dockerignore': '/clusters\n/.skep\n/.git\n*.env\n*.key\n',
  };
}

async function aShop(files: Readonly<Record<string, string>>): Promise<Team> {
  const team = await aTeam(files);
  if (!('.env' in files)) rmSync(join(team.ana.directory, '.env'));
  return team;
}

/** Gives the release the keys that skep 0.10 stored for a run, or for a converted copy. */
async function storeAsEarlier(team: Team, isConverted: boolean): Promise<void> {
  const { secrets: _, branch, buildInputs, ...release } = team.release();
  const entry = {
    ...release.entry,
    privateFiles: release.entry.privateFiles?.filter((path) => path !== release.entry.env),
  };
  const converted = { ...release, entry, origin: {}, commit: null, imageCommits: {}, releasedFrom: undefined };
  const { files, commit = null } = (await team.destination.read())?.pushed ?? {};
  const text = encodeFile(JSON.stringify(isConverted ? converted : release));
  await team.destination.publish({
    layer: 'pushed',
    files: { ...files, 'releases/shop.json': text },
    commit,
    by: 'ana',
  });
}

export async function aSecretsWorld({ main, stored }: Start) {
  let values = 0;
  let version = 0;
  let shape = INTACT;
  const newValue = (): string => `swordfish${++values}x`;
  const secrets: Record<string, string> = {
    [main]: withValues('', { APP_KEY: newValue(), DB_PASSWORD: newValue() }),
    'worker.env': withValues('', { DB_PASSWORD: newValue(), WORKER_TOKEN: newValue() }),
    'extra.env': withValues('', { EXTRA_TOKEN: newValue() }),
    'master.key': newValue(),
  };
  /** By file, newest first. */
  const replaced = new Map<string, string[]>();
  /** The values that a rollback has taken away. */
  const undone = new Set<string>();
  const envFile = main === 'prod.env' ? main : undefined;
  const team = await aShop({ ...trackedFilesOf(main, shape, version), ...secrets });
  expect(await team.ana.deploy({ envFile })).toMatchObject({ code: 0 });
  await team.ana.commit('Deploy the shop');
  team.ana.git('push');
  if (stored !== 'current') await storeAsEarlier(team, stored === 'converted');
  const author = team.clone('cyd');
  const clones: Partial<Record<Actor, Clone>> = { ana: team.ana };
  const running = () => runningServicesOf(team.sim, 'shop');

  async function commit(change: Partial<typeof INTACT> = {}): Promise<void> {
    shape = { ...shape, ...change };
    await author.commit(`Change ${++version}`, trackedFilesOf(main, shape, version));
    author.git('push');
  }

  function checkout(actor: Actor): Clone {
    const known = clones[actor];
    known?.git('pull', '--ff-only');
    const clone = known ?? (actor === 'ben' ? team.clone(actor) : team.runner());
    if (actor === 'no git') rmSync(join(clone.directory, '.git'), { recursive: true });
    else if (actor !== 'ci') clones[actor] = clone;
    if (actor === 'ben') clone.write({ [main]: 'APP_KEY=minnow1\nDB_PASSWORD=minnow2\n' });
    return clone;
  }

  /** Invariants 1, 2 and 6. Returns the current files that `--save` has written. */
  async function checkStore(): Promise<Record<string, string>> {
    const directory = join(author.directory, 'saved');
    const { code, output } = await author.secrets({ save: directory });
    const saved = readdirSync(directory, { recursive: true, withFileTypes: true })
      .filter((entry) => entry.isFile())
      .map(({ parentPath, name }) => join(parentPath, name))
      .map((path) => [relative(directory, path), readFileSync(path, 'utf8')] as const);
    rmSync(directory, { recursive: true });
    const under = (prefix: string) =>
      Object.fromEntries(
        saved.flatMap(([path, text]) => (path.startsWith(prefix) ? [[path.slice(prefix.length), text]] : [])),
      );
    const earlier = [...replaced].flatMap(([file, texts]) => texts.map((text, i) => [`${i + 1}/${file}`, text]));
    expect([code, under('shop/')], 'invariant 1').toEqual([0, secrets]);
    expect(under('_replaced/shop/'), 'invariant 2').toEqual(Object.fromEntries(earlier));
    expect(output + JSON.stringify(team.sim.status()), 'invariant 6').not.toMatch(SECRET);
    return under('shop/');
  }

  async function expectedServices() {
    const own = variablesIn(secrets[main]);
    const environment = {
      ...own,
      ...variablesIn(secrets[shape.optional]),
      COLOR: `color${version}`,
      FIXED_TOKEN: 'fixed',
      ...(main !== 'web.env' && { URL: `postgres://app:${own.DB_PASSWORD}@db` }),
    };
    const key = expect.stringContaining(await digestOf(Buffer.from(secrets['master.key'] ?? ''), false));
    const worker = { environment: variablesIn(secrets['worker.env']), contents: [] };
    return { web: { environment, contents: shape.hasKey ? [key] : [] }, ...(shape.hasWorker && { worker }) };
  }

  /** Runs a command that must be refused. Returns its output. */
  async function refuse(clone: Clone, options: RunOptions): Promise<string> {
    const sequence = team.sequence();
    const { code, output } = await clone.deploy(options);
    expect([code, team.sequence()], `invariant 5\n${output}`).toEqual([2, sequence]);
    expect(output, 'invariant 6').not.toMatch(SECRET);
    return output;
  }

  /** Names the stored value of everything that a refusal after a rollback lists. */
  async function followAdvice(refusal: string): Promise<void> {
    const clone = checkout('ci');
    const names = [...refusal.matchAll(/--secret (\S+)/g)].map(([, name = '']) => name);
    const answers = names.flatMap((text) => {
      const [file = '', name] = text.split(':');
      const content = secrets[file];
      if (content && !name) clone.write({ [file]: content });
      return name ? (variablesIn(content)[name] ?? '') : [];
    });
    const isForced = refusal.includes('--force');
    await release(clone, { secrets: names, isForced, answers: [...answers, 'y'] }, {}, true);
  }

  /** Runs a command that must publish `changes`, and nothing else. */
  async function release(
    clone: Clone,
    options: RunOptions = {},
    changes: Changes = {},
    isAdvised = false,
  ): Promise<void> {
    const [before, sequence, rollback] = [await running(), team.sequence(), team.stack()?.rollback];
    const { code, output } = await clone.deploy(options);
    expect(output, 'invariant 6').not.toMatch(SECRET);
    if (rollback?.by && !isAdvised && output.includes('Name the values')) {
      expect([code, team.sequence()], 'invariant 5').toEqual([1, sequence]);
      // Without the run's own names, the refusal lists all that need a decision.
      await followAdvice(options.secrets ? (await checkout('ci').deploy()).output : output);
      return release(clone, options, changes, true);
    }
    expect(code, `invariant 5\n${output}`).toBe(shape.fails ? 1 : 0);
    for (const [file, text] of Object.entries(changes)) {
      const old = secrets[file];
      if (old !== undefined && old !== text) replaced.set(file, [old, ...(replaced.get(file) ?? [])].slice(0, 10));
      if (text === null) delete secrets[file];
      else secrets[file] = text;
    }
    await team.reconcile(shape.fails ? 15 : 2);
    await checkStore();
    const after = await running();
    const named = JSON.stringify([options.env, options.answers, options.secrets?.map((file) => secrets[file])]);
    const returned = [...undone].filter((value) => JSON.stringify(after).includes(value) && !named.includes(value));
    expect(returned, `invariant 4\n${output}`).toEqual([]);
    undone.clear();
    if (shape.fails) return;
    expect(after, `invariant 3\n${output}`).toEqual(await expectedServices());
    for (const [name, value] of Object.entries(options.env ?? {})) {
      const planned = new RegExp(`${name} in \\S+ \\(to (.*?)\\)`).exec(output)?.[1]?.split(', ') ?? [];
      const reached = Object.keys(after).filter((key) => JSON.stringify(after[key]).includes(value));
      expect(planned.sort(), `invariant 3\n${output}`).toEqual(reached.sort());
    }
    for (const key of Object.keys(after).filter((one) => one in before)) {
      const [from = {}, to = {}] = [before[key]?.environment, after[key]?.environment];
      const planned = new RegExp(`restart ${key}: .*?variables? (.*)`).exec(output)?.[1]?.split(', ') ?? [];
      const changed = Object.keys({ ...from, ...to }).filter((name) => from[name] !== to[name]);
      expect(planned.sort(), `invariant 4\n${output}`).toEqual(changed.sort());
    }
  }

  /** Invariant 6, at the end of a sequence. */
  async function checkRebuild(): Promise<void> {
    await commit(INTACT);
    await release(checkout('ci'));
    expect(author.git('log', '--all', '--patch'), 'invariant 6').not.toContain('swordfish');
    const saved = await checkStore();
    const spec = { 'clusters/demo.yaml': author.read('clusters/demo.yaml') };
    const rebuilt = await aShop({ ...trackedFilesOf(main, shape, version), ...saved });
    await rebuilt.ana.commit('Restore the spec', spec);
    await rebuilt.ana.push();
    expect(await rebuilt.ana.deploy({ secrets: Object.keys(saved) }), 'invariant 6').toMatchObject({ code: 0 });
    expect(await runningServicesOf(rebuilt.sim, 'shop'), 'invariant 6').toEqual(await running());
  }

  const model = { main, secrets, replaced, undone, newValue, shape: () => shape };
  return { ...model, team, author, running, commit, checkout, release, refuse, checkStore, checkRebuild };
}

export type SecretsWorld = Awaited<ReturnType<typeof aSecretsWorld>>;
