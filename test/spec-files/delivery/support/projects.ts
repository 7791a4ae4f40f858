import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect } from 'vitest';
import { parse, stringify } from 'yaml';
import { systemClock } from '../../../../src/base/clock.ts';
import { CliError } from '../../../../src/base/exit.ts';
import { specHashOf } from '../../../../src/model/desired.ts';
import type { FileSet } from '../../../../src/model/installed/file-set.ts';
import { originOf } from '../../../../src/operations/deploy/project-origin.ts';
import { chooseSpec } from '../../../../src/operations/deploy/release/choose-spec.ts';
import { rememberSpec, specPublicationOf } from '../../../../src/operations/deploy/release/send-spec.ts';
import { decodeFile, encodeFile, specIn } from '../../../../src/spec-files/delivery/cluster-files.ts';
import { objectDestination } from '../../../../src/spec-files/delivery/destination.ts';
import { compareCheckout } from '../../../../src/spec-files/delivery/parts/compare-checkout.ts';
import { expectedSpecOf } from '../../../../src/spec-files/delivery/parts/expected-spec.ts';
import { describeDifferences } from '../../../../src/spec-files/delivery/parts/explain-differences.ts';
import { partsWith } from '../../../../src/spec-files/delivery/parts/merge-spec.ts';
import { planFiles } from '../../../../src/spec-files/delivery/plan-files.ts';
import { pushFiles } from '../../../../src/spec-files/delivery/push.ts';
import { fileSetReleaseStore } from '../../../../src/spec-files/delivery/release-store.ts';
import { specDigestOf, specOriginFile } from '../../../../src/spec-files/delivery/spec-origin.ts';
import { findClusterSpec } from '../../../../src/spec-files/find-spec.ts';
import { remoteOf } from '../../../../src/spec-files/git-remote.ts';
import { temporaryDirectory } from '../../../controller/loop/support/specs.ts';
import { aRelease } from '../../../support/releases.ts';
import { runAdvice } from '../../../support/run-advice.ts';

/** Git repositories that share the files of one controller. A release here has its spec's steps, and builds nothing. */

/** A spec, as one number for each of `metadata`, `engine` and the stacks. `wiki` and `mon` have a stack file, and the others are released. */
export type Versions = Readonly<Record<string, number | undefined>>;

function textOf({ metadata = 0, engine, ...entries }: Versions): string {
  const stacks = Object.entries(entries).flatMap(([name, version]) => {
    const entry = { name, compose: [`stacks/${name}/compose.yaml`], timeout: `${600 + (version ?? 0)}s` };
    return version === undefined
      ? []
      : { ...entry, ...(name !== 'wiki' && { format: 'Compose', ...(name !== 'mon' && { released: true }) }) };
  });
  const settings = { provider: 'simulated', managers: { count: 1 }, engine: engine && { version: `28.5.${engine}` } };
  const head = { apiVersion: 'skep/v1alpha1', kind: 'ClusterSpec' };
  return stringify({
    ...head,
    metadata: { name: 'demo', labels: { n: `${metadata}` } },
    spec: { ...settings, stacks },
  });
}

const parsedVersions = new Map<string, Versions>();

function versionsIn(text: string): Versions {
  const versions = parsedVersions.get(text) ?? parseVersions(text);
  parsedVersions.set(text, versions);
  return versions;
}

function parseVersions(text: string): Versions {
  const { metadata, spec } = parse(text);
  const stacks: readonly { name: string; timeout: string }[] = spec.stacks;
  return {
    metadata: Number(metadata.labels.n),
    ...(spec.engine && { engine: Number(spec.engine.version.split('.')[2]) }),
    ...Object.fromEntries(stacks.map(({ name, timeout }) => [name, Number.parseInt(timeout, 10) - 600])),
  };
}

export const WIKI_FILE = 'stacks/wiki/compose.yaml';
export const MON_FILE = 'stacks/mon/compose.yaml';
export const wikiWith = (tag: number): string => `services: {web: {image: "wiki:${tag}"}}\n`;

interface Result {
  readonly isRefused: boolean;
  readonly output: string;
}

const resultOf = (lines: Promise<readonly string[]>): Promise<Result> =>
  lines.then(
    (output) => ({ isRefused: false, output: output.join('\n') }),
    (error) => (error instanceof CliError ? { isRefused: true, output: error.message } : Promise.reject(error)),
  );

export function aSharedController() {
  const root = temporaryDirectory();
  let now = Date.UTC(2027, 0, 1);
  const clock = { ...systemClock, now: () => (now += 5_000) };
  let set: FileSet = { sequence: 1, git: null, pushed: null };
  let race: (() => Promise<unknown>) | undefined;
  async function put(next: FileSet, etag: string | null): Promise<boolean> {
    const other = race;
    race = undefined;
    await other?.();
    if (etag !== `${set.sequence}`) return false;
    set = next;
    return true;
  }
  const destination = objectDestination(
    { name: 'm1', get: async () => ({ set, etag: `${set.sequence}` }), put },
    clock,
  );
  const files = () => set.pushed?.files ?? {};
  const file = (path: string): string => decodeFile(files()[`project/${path}`]);
  const spec = () => specIn(files(), 'demo', root)?.document.spec ?? null;

  function gitIn(cwd: string, ...args: readonly string[]): string {
    const date = new Date(clock.now()).toISOString();
    const env = { PATH: process.env.PATH, GIT_AUTHOR_DATE: date, GIT_COMMITTER_DATE: date };
    const config = ['user.name=dev', 'user.email=dev@example.test', 'maintenance.auto=false', 'init.templateDir='];
    const options = { cwd, env, encoding: 'utf8', stdio: 'pipe' } as const;
    return execFileSync('git', [...config.flatMap((one) => ['-c', one]), ...args], options).trim();
  }

  let count = 0;
  function checkout(project: string, directory: string, env: Readonly<Record<string, string>> = {}) {
    const paths = { specs: join(directory, 'clusters'), status: `${directory}-status`, state: `${directory}-state` };
    const caller = { env: { PATH: process.env.PATH, ...env }, signal: new AbortController().signal, clock };
    const store = fileSetReleaseStore({ cluster: 'demo', destination, paths }, caller);
    const git = (...args: readonly string[]) => gitIn(directory, ...args);
    const located = () => findClusterSpec('demo', paths);
    const text = () => readFileSync(join(paths.specs, 'demo.yaml'), 'utf8');
    function write(path: string, content: string): void {
      mkdirSync(dirname(join(paths.specs, path)), { recursive: true });
      writeFileSync(join(paths.specs, path), content);
    }
    const edit = (changes: Versions) => write('demo.yaml', textOf({ ...versionsIn(text()), ...changes }));
    async function sourceOf() {
      const origin = { ...originOf(directory, paths.specs, await remoteOf(directory, caller)), name: project };
      const commit = { commit: git('rev-parse', 'HEAD'), subject: '', author: '', isDirty: false };
      return aRelease(1, { origin, commit, releasedBy: project, releasedAt: clock.now() });
    }
    let planned: readonly string[] = [];
    async function release(stack: string, isReplacing: boolean): Promise<readonly string[]> {
      const [base, source] = [await store.read(), await sourceOf()];
      const run = { name: stack, project: source.origin, source: directory, isReplacing, keepsImages: false };
      const choice = await chooseSpec(await located(), run, base, paths, caller);
      const sent = choice.merge && partsWith(choice.merge, 'send').length === 0 ? null : choice.base;
      const withSpec = sent && (await specPublicationOf(choice, sent, base, paths, caller));
      const result = await store.publish(base, { stack, source, earlier: choice.merge?.earlier, ...withSpec });
      if (result === 'conflict') return release(stack, isReplacing);
      await rememberSpec(choice, sent, paths, caller);
      planned = choice.sentLines ?? [];
      return choice.lines;
    }
    return {
      directory,
      paths,
      git,
      text,
      write,
      edit,
      versions: () => versionsIn(text()),
      /** Empty if the file does not exist. */
      read: (path: string) =>
        existsSync(join(paths.specs, path)) ? readFileSync(join(paths.specs, path), 'utf8') : '',
      /** What the plan of the last release listed as sent. */
      planned: () => planned.join('\n'),
      /** The lines that `skep status` and `skep plan` print about this checkout. */
      async differences(): Promise<string> {
        const [local, { located: remote, set }] = [await located(), await store.read()];
        if (!remote || !set?.pushed) throw new Error('nothing was pushed');
        const comparison = await compareCheckout({ local, remote, pushed: set.pushed }, paths, caller);
        return describeDifferences('demo', 'demo.yaml', comparison).join('\n');
      },
      commit(changes?: Versions): void {
        if (changes) edit(changes);
        git('commit', '--all', '--allow-empty', '--message', 'Change');
      },
      release: (stack = project, isReplacing = false) => resultOf(release(stack, isReplacing)),
      async push(options: Partial<Parameters<typeof pushFiles>[1]> = {}) {
        const request = { cluster: 'demo', located: await located(), settings: {}, force: false, by: project };
        return resultOf(pushFiles(destination, { ...request, ...options }, paths, caller).then(({ notes }) => notes));
      },
      /** Plans `skep install --git` with this repository. */
      async planGit() {
        const git = { url: `file://${directory}`, branch: 'main' };
        const request = { located: await located(), pushed: files(), settings: {}, git };
        return resultOf(planFiles(request, paths, caller).then(() => []));
      },
      /** Sends the whole committed spec, with a release of `stack` if it is given, and records no parts. */
      async publishAs011(stack?: string): Promise<void> {
        const released = stack && { [`releases/${stack}.json`]: encodeFile(JSON.stringify(await sourceOf())) };
        const wikiPath = join(paths.specs, WIKI_FILE);
        const wiki = existsSync(wikiPath) && { [`project/${WIKI_FILE}`]: encodeFile(readFileSync(wikiPath)) };
        const layer = { ...files(), 'project/demo.yaml': encodeFile(text()), ...wiki, ...released };
        const all = { ...layer, ...(set.pushed && specOriginFile(set.pushed, layer, spec())) };
        await destination.publish({ layer: 'pushed', files: all, commit: git('rev-parse', 'HEAD'), by: project });
      },
      /** Whether a release by skep 0.11 would keep the controller's spec, instead of being refused. */
      async isEarlierFor011(): Promise<boolean> {
        const [{ document }, { specOrigin }] = [await located(), await store.read()];
        return Boolean(document.spec && specOrigin?.earlier.includes(specDigestOf(document.spec)));
      },
      /** Whether the controller has the spec that `skep wait` waits for. */
      async isAwaited(): Promise<boolean> {
        const local = await located();
        const expected = await expectedSpecOf(local, await store.read(), 'lastRun', paths, caller);
        const [mine, theirs] = [(expected?.located ?? local).document.spec, spec()];
        return mine !== null && theirs !== null && specHashOf(mine) === specHashOf(theirs);
      },
    };
  }

  function clone(project: string, flags: readonly string[] = [], env = {}) {
    const directory = join(root, `${project}-${count++}`);
    gitIn(root, 'clone', ...flags, `file://${join(root, project)}`, directory);
    return checkout(project, directory, env);
  }

  return {
    file,
    spec,
    clone,
    layer: () => set.pushed,
    versions: () => versionsIn(file('demo.yaml')),
    /** Runs once, between the next command's checks and its publication. */
    raceWith(other: typeof race): void {
      race = other;
    },
    /** A pipeline's shallow clone. */
    job: (project: string, branch = 'main') =>
      clone(project, ['--depth=1', `--branch=${branch}`], { SKEP_PIPELINE: 'true' }),
    /** A repository with one commit. It is its own remote, so its clones have the same address. */
    repository(project: string, versions: Versions, hasRemote = true) {
      gitIn(root, 'init', '--initial-branch=main', project);
      const created = checkout(project, join(root, project));
      if (hasRemote) created.git('remote', 'add', 'origin', `file://${created.directory}`);
      created.write('demo.yaml', textOf(versions));
      if (project === 'wiki') created.write(WIKI_FILE, wikiWith(0));
      if (versions.mon) created.write(MON_FILE, wikiWith(0));
      created.git('add', '--all');
      created.commit();
      return created;
    },
  };
}

export type SharedController = ReturnType<typeof aSharedController>;
export type Checkout = ReturnType<SharedController['clone']>;

/** Runs the `cp` that a message offers. */
export const takeOffer = ({ output }: Pick<Result, 'output'>): void =>
  void execFileSync('sh', ['-c', /\b(mkdir -p|cp) .*/.exec(output)?.[0] ?? 'false']);

/** Takes the steps that a message lists after its `cp`. */
export async function copyRevertAndPush(checkout: Checkout): Promise<void> {
  const output = await checkout.differences();
  expect(output).toContain('commit that copy, run git revert HEAD, and then skep status demo');
  takeOffer({ output });
  checkout.git('add', '--all');
  checkout.commit();
  checkout.git('revert', '--no-edit', 'HEAD');
  const pushed = await runAdvice(await checkout.differences(), 'skep push demo', () => checkout.push());
  expect(pushed.isRefused).toBe(false);
}

/**
 * `shop` has the stacks `shop` and `staging`, `blog` has joined with a copy of that spec, and `wiki` with only the settings.
 * @param isWikiFrom011 `wiki` has joined with skep 0.11, and so with the whole spec
 */
export async function threeProjects(isWikiFrom011 = false) {
  const controller = aSharedController();
  const shop = controller.repository('shop', { engine: 1, shop: 1, staging: 1 });
  const results = [await shop.push(), await shop.release(), await shop.release('staging')];
  const blog = controller.repository('blog', { ...shop.versions(), blog: 1 });
  const wiki = controller.repository('wiki', { ...(isWikiFrom011 && blog.versions()), engine: 1, wiki: 1 });
  results.push(await blog.release());
  if (isWikiFrom011) await wiki.publishAs011();
  else results.push(await wiki.push());
  const refusal = results.find(({ isRefused }) => isRefused);
  if (refusal) throw new Error(refusal.output);
  return { controller, shop, blog, wiki };
}
