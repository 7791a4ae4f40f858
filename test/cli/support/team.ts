// biome-ignore-all lint/suspicious/noTemplateCurlyInString: these are variables of Compose files

import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { CliError } from '../../../src/base/exit.ts';
import { runProgram } from '../../../src/base/run-program.ts';
import type { CliContext } from '../../../src/cli/context.ts';
import { deploy } from '../../../src/cli/deploy/deploy.ts';
import { pathsOf } from '../../../src/cli/files/paths.ts';
import type { RemovalAccess } from '../../../src/cli/install/removal-access.ts';
import { removeStack } from '../../../src/cli/install/remove-stack.ts';
import { runSecrets, type SecretsRequest } from '../../../src/cli/secrets/run-secrets.ts';
import { createStacks } from '../../../src/controller/stacks/stacks.ts';
import { expand } from '../../../src/model/desired.ts';
import type { ClusterName } from '../../../src/model/ids.ts';
import { type FileSet, filesOf } from '../../../src/model/installed/file-set.ts';
import { stackSourceSchema } from '../../../src/model/stack-source.ts';
import type { DeployRequest } from '../../../src/operations/deploy/deploy-plan.ts';
import { collectPlans } from '../../../src/operations/preview/collect.ts';
import { decodeFile, encodeFile } from '../../../src/spec-files/delivery/cluster-files.ts';
import { type FileDestination, objectDestination } from '../../../src/spec-files/delivery/destination.ts';
import { expectedSpecOf } from '../../../src/spec-files/delivery/parts/expected-spec.ts';
import { pushFiles } from '../../../src/spec-files/delivery/push.ts';
import { fileSetReleaseStore } from '../../../src/spec-files/delivery/release-store.ts';
import { findClusterSpec } from '../../../src/spec-files/find-spec.ts';
import { checkSpec } from '../../../src/spec-files/save-spec.ts';
import type { LocatedSpec } from '../../../src/spec-files/spec-files.ts';
import { SOURCE } from '../../support/planner/builders.ts';
import { createSimulatedController } from '../../support/planner/simulated-controller.ts';
import { createCliHarness, createOutput } from './cli-context.ts';
import { specOf } from './compose-project.ts';
import { aController, put } from './status-builder.ts';

/**
 * A git repository with a built project and its spec, clones of it, and a simulated cluster whose controller receives
 * its files as an installed one does. A simulated build depends on its arguments, so `CODE` stands for the source code.
 */

export const PRODUCTION_ENV = 'DATABASE_URL=postgres://app:swordfish1@db/app\nSTRIPE_KEY=swordfish2\nLEVEL=info\n';
export const DEVELOPMENT_ENV = 'DATABASE_URL=postgres://app:minnow1@db/app\nSTRIPE_KEY=minnow2\nLEVEL=info\n';

/** Saves the processes for maintenance, and the sample hooks of each clone. */
const GIT_CONFIG = '[maintenance]\nauto = false\n[receive]\nautogc = false\n[init]\ntemplateDir =\n';

export const composeWith = (code: number | string, web = ''): string =>
  `name: shop\nservices:\n  web:\n    build: {context: ., args: {CODE: "${code}"}}\n    env_file: .env\n${web}`;

export interface RunOptions extends Partial<DeployRequest> {
  /** Makes the run interactive. Each question takes the next answer. */
  readonly answers?: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
  readonly isTerminal?: boolean;
  /** Receives the progress that a terminal shows in place. */
  readonly showProgress?: (line: string) => void;
  /** Presses Ctrl-C in the wait. */
  readonly isInterrupted?: boolean;
  /** Default: 15 minutes. */
  readonly timeoutMs?: number;
  /** Runs while a question is open. */
  readonly beforeAnswer?: () => Promise<unknown>;
  /** How many attempts to publish `beforePublish` precedes. Default: 1. */
  readonly races?: number;
  /** Runs just before the publication. */
  readonly beforePublish?: () => Promise<unknown>;
}

interface RemovalOptions {
  readonly yesIKnow?: string;
  /** What the operator types. Without it, there is no terminal. */
  readonly answer?: string;
  /** Replaces the reconciliation between two polls. */
  readonly onSleep?: () => Promise<void>;
}

export async function aTeam(files: Readonly<Record<string, string>> = {}) {
  const harness = await createCliHarness();
  const root = harness.dir;
  const sim = createSimulatedController();
  const current = join(root, 'controller/files/current');
  const stacks = createStacks({ specs: join(current, 'project'), state: root, env: {}, run: runProgram });
  Object.assign(sim.ports, { writer: '0.10', stacks });

  let stored: FileSet | null = null;
  const destination = objectDestination(
    {
      name: 'm1',
      get: async () => stored && { set: stored, etag: String(stored.sequence) },
      async put(set, etag) {
        if (etag !== (stored && String(stored.sequence))) return false;
        stored = set;
        rmSync(current, { recursive: true, force: true });
        for (const [path, content] of Object.entries(filesOf(set)))
          writeTo(current, path, Buffer.from(content, 'base64'));
        return true;
      },
    },
    sim.clock,
  );
  const controllerFile = (path: string): string => decodeFile(stored ? filesOf(stored)[path] : undefined);
  const specs = new Map<string, ReturnType<typeof checkSpec>>();
  function spec() {
    const text = controllerFile('project/demo.yaml');
    const parsed = specs.get(text) ?? checkSpec('demo.yaml', text, 'demo');
    specs.set(text, parsed);
    return parsed;
  }

  async function reconcile(passes = 1): Promise<void> {
    for (let i = 0; i < passes; i++) {
      sim.say({ kind: 'document', desired: expand(spec(), { ...SOURCE, path: 'demo.yaml' }) });
      await sim.pass();
      await sim.clock.step(2_000);
    }
    await put(root, 'status/demo.json', sim.status());
    const beatAt = new Date(sim.clock.now()).toISOString();
    await put(root, 'status/_controller.json', aController({ version: '0.10.0', beatAt }));
  }

  function git(directory: string, author: string, ...args: readonly string[]): string {
    const date = new Date(sim.clock.now()).toISOString();
    const env = {
      PATH: process.env.PATH,
      GIT_AUTHOR_DATE: date,
      GIT_COMMITTER_DATE: date,
      GIT_CONFIG_GLOBAL: join(root, 'gitconfig'),
    };
    const identity = ['-c', `user.name=${author}`, '-c', 'user.email=team@shop.test'];
    return execFileSync('git', [...identity, ...args], { cwd: directory, env, encoding: 'utf8', stdio: 'pipe' }).trim();
  }

  let clones = 0;
  function clone(user: string, ...flags: readonly string[]) {
    const directory = join(root, `${user}-${clones++}`);
    git(root, user, 'clone', ...flags, `file://${root}/origin.git`, directory);
    const inClone = (...args: readonly string[]) => git(directory, user, ...args);
    function write(contents: Readonly<Record<string, string>>): void {
      for (const [path, text] of Object.entries(contents)) writeTo(directory, path, text);
    }
    return {
      directory,
      git: inClone,
      write,
      read: (path: string) => readFileSync(join(directory, path), 'utf8'),
      head: () => inClone('rev-parse', 'HEAD'),
      async commit(subject: string, contents: Readonly<Record<string, string>> = {}) {
        await sim.clock.step(2_000);
        write(contents);
        inClone('add', '--all');
        inClone('commit', '--allow-empty', '--message', subject);
      },
      deploy: (options: RunOptions = {}) => runDeploy(directory, user, options),
      /** As `skep secrets` does. */
      secrets: (request: Partial<SecretsRequest> = {}) => runSecretsIn(directory, request),
      /** As `skep push --remove-stack` does. */
      removeStack: (stack: string, options: RemovalOptions = { yesIKnow: 'demo' }) =>
        runRemoval(directory, stack, options),
      /** As `skep plan` does. */
      async plan() {
        const provider = async () => ({ ...sim.provider, close: async () => {} });
        const context = {
          ...harness.context,
          cwd: directory,
          env: { PATH: process.env.PATH },
          clock: sim.clock,
          provider,
        };
        const paths = pathsOf({ status: join(root, 'status') }, context);
        const controller = await fileSetReleaseStore({ cluster: 'demo', destination, paths }, context).read();
        const merge = (located: LocatedSpec) => expectedSpecOf(located, controller, 'push', paths, context);
        return (await collectPlans({ files: ['demo'], observed: null, merge }, paths, context)).plans;
      },
      /** As `skep push` does. */
      async push(force = false): Promise<void> {
        const caller = { ...harness.context, cwd: directory, env: { PATH: process.env.PATH }, clock: sim.clock };
        const paths = pathsOf({}, caller);
        const located = await findClusterSpec('demo', paths);
        await pushFiles(destination, { cluster: 'demo', located, settings: {}, force, by: user }, paths, caller);
      },
    };
  }

  async function runSecretsIn(cwd: string, request: Partial<SecretsRequest>) {
    const output = createOutput();
    const context = { ...harness.context, cwd, stdout: output, stderr: output };
    const paths = pathsOf({ status: join(root, 'status') }, context);
    const store = fileSetReleaseStore({ cluster: 'demo', destination, paths }, context);
    const code = await runSecrets({ cluster: 'demo', ...request }, paths, context, (_located, _paths, _context, use) =>
      use(store),
    ).catch((error) => exitCodeOf(error, output));
    return { code, output: output.text() };
  }

  async function runRemoval(cwd: string, stack: string, { yesIKnow, answer, onSleep = reconcile }: RemovalOptions) {
    const output = createOutput();
    const context: CliContext = {
      ...harness.context,
      cwd,
      env: { PATH: process.env.PATH },
      stdout: output,
      stderr: output,
      clock: { ...sim.clock, sleep: () => onSleep() },
      ask: async () => answer ?? null,
    };
    const access: RemovalAccess = {
      destination,
      async confirm(change) {
        const request = {
          id: `confirm-${stored?.sequence}`,
          by: 'ana',
          at: sim.clock.now(),
          reason: null,
          until: null,
        };
        sim.intents.push({ ...request, kind: 'confirm-change', change });
      },
      async removeServices(name) {
        await sim.provider.stacks?.remove('demo' as ClusterName, name, null, context.signal);
      },
    };
    const paths = pathsOf({ status: join(root, 'status') }, context);
    const code = await removeStack(
      { cluster: 'demo', stack, yesIKnow },
      paths,
      context,
      (_located, _paths, _context, use) => use(access),
    ).catch((error) => exitCodeOf(error, output));
    return { code, output: output.text() };
  }

  async function runDeploy(directory: string, user: string, options: RunOptions) {
    const {
      answers,
      env,
      beforeAnswer,
      beforePublish,
      races = 1,
      isTerminal,
      showProgress,
      isInterrupted,
      timeoutMs = 900_000,
      ...fields
    } = options;
    const output = createOutput(isTerminal ? { columns: 200, rows: 50 } : null);
    const remaining = [...(answers ?? [])];
    const stop = new AbortController();
    const context: CliContext = {
      ...harness.context,
      cwd: directory,
      env: { PATH: process.env.PATH, ...env },
      stdout: output,
      stderr: { ...output, ...(showProgress && { showProgress }) },
      signal: AbortSignal.any([harness.context.signal, stop.signal]),
      clock: { ...sim.clock, sleep: async () => (isInterrupted ? stop.abort() : reconcile()) },
      isStdinTTY: answers !== undefined,
      async ask(question) {
        output.write(`${question}\n`);
        await beforeAnswer?.();
        return remaining.shift() ?? null;
      },
      provider: async () => ({ ...sim.provider, close: async () => {} }),
    };
    const paths = pathsOf({ status: join(root, 'status'), statusCopy: join(directory, 'status') }, context);
    let attempts = 0;
    const raced: FileDestination = {
      ...destination,
      async publish(request) {
        if (attempts++ < races) await beforePublish?.();
        return destination.publish(request);
      },
    };
    const store = fileSetReleaseStore({ cluster: 'demo', destination: raced, paths }, context);
    const defaults = { files: [], profiles: [], data: [], open: [], isEmptyAccepted: false, isForced: false };
    const request = { cluster: 'demo', directory, ...defaults, isPrompted: !!answers, releasedBy: user, ...fields };
    const code = await deploy(request, timeoutMs, paths, context, (_located, _paths, _context, use) =>
      use(store),
    ).catch((error) => exitCodeOf(error, output));
    return { code, output: output.text() };
  }

  writeTo(root, 'gitconfig', GIT_CONFIG);
  git(root, 'ana', 'init', '--bare', '--initial-branch=main', 'origin.git');
  const ana = clone('ana');
  ana.git('checkout', '-B', 'main');
  await ana.commit('Start the shop', {
    'compose.yaml': composeWith(0),
    'clusters/demo.yaml': specOf('demo'),
    '.gitignore': '.env\n/.skep/\n/dist/\n',
    '.dockerignore': '/clusters\n/.skep\n/.git\n/.env\n',
    '.env': PRODUCTION_ENV,
    ...files,
  });
  ana.git('push', '--set-upstream', 'origin', 'main');
  const project = { 'project/demo.yaml': encodeFile(ana.read('clusters/demo.yaml')) };
  await destination.publish({ layer: 'pushed', files: project, commit: ana.head(), by: 'ana' });
  do await reconcile();
  while (sim.status().status.phase !== 'Ready');

  const release = () => stackSourceSchema.parse(JSON.parse(controllerFile('releases/shop.json')));
  return {
    sim,
    ana,
    clone,
    reconcile,
    destination,
    spec,
    specText: () => controllerFile('project/demo.yaml'),
    release,
    /** A new shallow clone, as a pipeline has. */
    runner: () => clone('ci', '--depth=1'),
    /** The content of one of the release's files. */
    released: (name: string) => decodeFile(release().files[`stacks/shop/${name}`]),
    /** Changes with every publication. */
    sequence: () => stored?.sequence,
    stack: () => sim.status().status.stacks?.find(({ name }) => name === 'shop'),
    isAncestor: (commit: string, of: ReturnType<typeof clone>) =>
      // A shallow clone names HEAD's parents only in the commit object.
      (of.git('rev-list', 'HEAD') + of.git('cat-file', 'commit', 'HEAD')).includes(commit),
  };
}

export type Team = Awaited<ReturnType<typeof aTeam>>;

function exitCodeOf(error: unknown, output: ReturnType<typeof createOutput>): number {
  if (!(error instanceof CliError)) throw error;
  output.write(`${error.message}\n`);
  return error.exitCode;
}

function writeTo(directory: string, path: string, content: string | Buffer): void {
  mkdirSync(dirname(join(directory, path)), { recursive: true });
  writeFileSync(join(directory, path), content);
}

/** A team whose first release is deployed, and whose entry is committed. */
export async function aReleasedTeam(files: Readonly<Record<string, string>> = {}): Promise<Team> {
  const team = await aTeam(files);
  const { code, output } = await team.ana.deploy();
  if (code !== 0) throw new Error(output);
  await team.ana.commit('Deploy the shop');
  team.ana.git('push');
  return team;
}
