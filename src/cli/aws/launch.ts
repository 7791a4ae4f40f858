import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { badInput, CliError, EXIT } from '../../base/exit.ts';
import { minorOf } from '../../base/versions.ts';
import { type Launched, launch } from '../../install/aws/launch.ts';
import type { Launcher } from '../../install/aws/launcher.ts';
import { type LaunchRequest, planLaunch } from '../../install/aws/plan-launch.ts';
import { agentReleaseOf, releaseFault } from '../../install/aws/releases.ts';
import { awaitFetch } from '../../install/aws/start-controller.ts';
import { versionOfRelease } from '../../install/managers/release-source.ts';
import { agentVersionOf } from '../../model/agent-version.ts';
import { SKEP } from '../../model/commands.ts';
import type { Paths } from '../../model/paths.ts';
import type { LocatedSpec } from '../../spec-files/spec-files.ts';
import { print, printStderr } from '../command.ts';
import { confirmSteps } from '../confirm-steps.ts';
import type { CliContext } from '../context.ts';
import type { SyncFlags } from '../edit/sync.ts';
import type { LaunchFlags } from './launch-flags.ts';
import { waitUntilReady } from './wait-ready.ts';
import { withBillingNote, withLauncher } from './with-launcher.ts';

const adviceFor = (cluster: string): string =>
  `Repeat this command to continue. To delete everything instead: ${SKEP.rm(cluster)}`;

const LOST_SETTINGS_WARNING =
  'Warning: the controller now has only the settings that this command gave it. If it sent notifications or followed git before, repeat the command with --notify-file and --git, and likewise for the keys and the registry logins.';

const PLAIN = { upgrades: false, settings: { files: {}, descriptions: [] }, git: null };

/** Creates whatever the cluster still lacks, after a prompt. With `--sync`, waits until it is Ready. */
export function launchCluster(
  spec: LaunchRequest['spec'],
  flags: LaunchFlags & SyncFlags,
  paths: Paths,
  context: CliContext,
): Promise<number> {
  return withLauncher(targetOf(spec, flags.region), paths, context, async (launcher) => {
    const { cluster } = launcher;
    const launched = await confirmAndLaunch({ ...PLAIN, spec }, flags, launcher, context);
    if (!flags.sync) {
      print(context, `The controller of ${cluster} is running. To wait for the nodes: ${SKEP.waitUntilReady(cluster)}`);
      return EXIT.success;
    }
    const { timeout } = flags;
    const advice = `The controller keeps trying. To send it a changed spec: ${SKEP.push(cluster)}. To delete everything instead: ${SKEP.rm(cluster)}`;
    await withBillingNote(launcher, advice, context, () => waitUntilReady(launched.spec, timeout, launcher));
    print(context, `${cluster} is Ready, and manages itself. You can switch this computer off.`);
    return EXIT.success;
  });
}

/** Launches the controller of a declared cluster, if an earlier command was interrupted before that. */
export const finishLaunch = (spec: LocatedSpec, flags: LaunchFlags, paths: Paths, context: CliContext) =>
  withLauncher(targetOf(spec, flags.region), paths, context, (launcher) =>
    confirmAndLaunch({ ...PLAIN, spec }, flags, launcher, context),
  );

/** `skep install`: upgrades the controller to this version of skep, and changes its settings. */
export function installController(
  spec: LocatedSpec,
  { settings, git }: Pick<LaunchRequest, 'settings' | 'git'>,
  flags: LaunchFlags,
  paths: Paths,
  context: CliContext,
): Promise<number> {
  return withLauncher(targetOf(spec), paths, context, async (launcher) => {
    const { cluster, account } = launcher;
    const launched = await confirmAndLaunch({ spec, upgrades: true, settings, git }, flags, launcher, context);
    const following = git && (await awaitFetch(account.table(launched.outputs.TableName), launcher));
    const { agent, release } = launched;
    print(
      context,
      `The controller of ${cluster} runs skep ${release}${following ? `, and follows ${following}` : ''}.`,
    );
    const needed = agentReleaseOf(launched.spec, launched.outputs.Bucket);
    const fault = needed && (await releaseFault(account.bucket(launched.outputs.Bucket), needed));
    if (fault)
      throw new CliError(
        `No node can be launched, because ${fault}. To use the installed release instead, which replaces the nodes one at a time: ${SKEP.updateAgent(cluster, agent)}`,
      );
    const agents = agentVersionOf(launched.spec);
    if (agents !== null && minorOf(agents) !== minorOf(versionOfRelease(release)))
      print(
        context,
        `The nodes run the agent of skep ${agents}, which this controller supports. To upgrade it anyway, which replaces the nodes one at a time: ${SKEP.updateAgent(cluster, agent)}`,
      );
    return EXIT.success;
  });
}

function targetOf(spec: LaunchRequest['spec'], region?: string) {
  if (!('document' in spec)) return { cluster: spec.name, region: region ?? null };
  const declared = spec.document.spec?.spec.aws?.region ?? null;
  if (region !== undefined && region !== declared)
    throw badInput(`${spec.document.name} is declared in the region ${declared}, which cannot change to ${region}.`);
  return { cluster: spec.document.name ?? '', region: declared, spec: spec.document.spec };
}

async function confirmAndLaunch(
  request: Omit<LaunchRequest, 'work' | 'archives'>,
  { archive = [], yesIKnow }: LaunchFlags,
  launcher: Launcher,
  context: CliContext,
): Promise<Launched> {
  const { account, cluster } = launcher;
  const work = await mkdtemp(join(tmpdir(), 'skep-release-'));
  try {
    const archives = archive.map((file) => resolve(context.cwd, file));
    const plan = await planLaunch({ ...request, archives, work }, launcher);
    if (plan.steps.length > 0) {
      print(context, `In ${await account.describe()}, region ${account.region}:`);
      await confirmSteps({ name: cluster, steps: plan.steps, note: plan.estimate, confirmation: yesIKnow }, context);
    }
    const isNew = plan.estimate !== null;
    const launched = await (isNew
      ? withBillingNote(launcher, adviceFor(cluster), context, () => launch(plan, launcher))
      : launch(plan, launcher));
    if (plan.losesSettings) printStderr(context, LOST_SETTINGS_WARNING);
    return launched;
  } finally {
    await rm(work, { recursive: true, force: true });
  }
}
