import { existsSync } from 'node:fs';
import { relative } from 'node:path';
import { badInput, CliError } from '../../base/exit.ts';
import {
  assertValidTags,
  isDraftForAws,
  lacksAgent,
  namesEngineVersion,
  namesMoveData,
  previewDraft,
} from '../../install/aws/launch-spec.ts';
import { runsOnInstance } from '../../model/aws-controller.ts';
import { minCountOf } from '../../model/cluster-spec/pool-count.ts';
import { SKEP } from '../../model/commands.ts';
import type { Paths } from '../../model/paths.ts';
import { traitsOf } from '../../model/provider-traits.ts';
import { isSameJson } from '../../model/same-json.ts';
import { printable } from '../../report/printable.ts';
import { writeEditorSchema } from '../../spec-files/editor-schema.ts';
import { draftSpec, type NewSpecOptions, type SpecDraft } from '../../spec-files/new-spec.ts';
import { checkSpec, saveSpec } from '../../spec-files/save-spec.ts';
import { describeSpecLocation, type LocatedSpec, readSpecDirectory, specsNamed } from '../../spec-files/spec-files.ts';
import { hasAwsSettings, type LaunchFlags } from '../aws/launch-flags.ts';
import { print, printStderr } from '../command.ts';
import type { CliContext } from '../context.ts';
import { type SyncFlags, syncReady } from './sync.ts';

/**
 * Writes a new cluster spec and reports it. On AWS without `spec.aws`, also launches its controller. With `--sync`,
 * waits until the cluster is Ready.
 */
export async function createCluster(
  options: NewSpecOptions,
  flags: SyncFlags & LaunchFlags,
  paths: Paths,
  context: CliContext,
): Promise<number> {
  const [existing] = specsNamed(await readSpecDirectory(paths.specs), options.name);
  const draft = await draftSpec({ ...options, instanceType: flags.instanceType }, paths, context.cwd);
  const isLaunch = isDraftForAws(draft.text);
  if (existing && !(isLaunch && isRepeated(draft, existing, flags))) {
    const remedy = isLaunch
      ? `, with other settings. To use these, put them into that file, and send it with ${SKEP.push(options.name)}. Anything that was created is billed until you run ${SKEP.rm(options.name)}`
      : '';
    throw badInput(`${options.name} is already declared in ${describeSpecLocation(existing)}${remedy}`);
  }
  if (isLaunch) {
    if (!existing && existsSync(draft.path)) throw badInput(`${draft.shown} already exists. Nothing was written.`);
    assertValidTags(flags.tag ?? {});
    const { launchCluster } = await import('../aws/launch.ts');
    const aws = {
      ...(flags.loadBalancer && { balancer: { follow: true, crossZone: true } as const }),
      ...(flags.tag && { tags: flags.tag }),
    };
    return launchCluster(
      existing ?? { ...draft, aws },
      { ...flags, timeout: flags.awsTimeout ?? flags.timeout },
      paths,
      context,
    );
  }
  if (flags.region !== undefined || flags.archive !== undefined || flags.tag || flags.loadBalancer)
    throw badInput('--region, --archive, --tag and --load-balancer apply only to --provider aws, without spec.aws');
  const { path } = draft;
  const spec = await saveSpec({ ...draft, before: null, after: draft.text }).catch((error: unknown) => {
    if (!(error instanceof CliError) || !lacksAgent(draft.text)) throw error;
    throw badInput(
      `${error.message}\nWith spec.aws, this command only writes the spec, which must then be complete. To launch a cluster, omit spec.aws: use --tag and --load-balancer, and change other settings once it runs.`,
    );
  });
  await writeEditorSchema(paths);
  const { provider, managers, workers } = spec.spec;
  const nodes = managers.count + workers.reduce((sum, pool) => sum + minCountOf(pool.count), 0);
  const displayPath = relative(context.cwd, path);
  print(
    context,
    `${printable(displayPath.startsWith('..') ? path : displayPath)} declares ${options.name}: ${provider}, ${nodes} nodes.`,
  );
  // This computer's credentials may be for another account than the controller's, so they are not asked.
  if (spec.spec.aws && !spec.spec.aws.accountId && !spec.spec.aws.roleArn)
    printStderr(
      context,
      'The spec names no account. Set spec.aws.accountId, so that skep refuses the credentials of any other.',
    );
  if (traitsOf(spec).usesLocalEngine) await warnWithoutEngine(paths, context);
  return syncReady(spec, flags, paths, context);
}

/** Whether an earlier run of the same command wrote this spec. The command then continues where that one stopped. */
function isRepeated(draft: SpecDraft, { document: { spec } }: LocatedSpec, flags: LaunchFlags): boolean {
  if (!spec?.spec.aws || !runsOnInstance(spec) || !hasAwsSettings(spec, flags)) return false;
  const wanted = checkSpec(draft.shown, previewDraft(draft, spec.spec.aws.region), draft.name);
  // An earlier skep wrote other defaults.
  const { version } = (namesEngineVersion(draft.text) ? wanted : spec).spec.engine;
  const { moveData } = (namesMoveData(draft.text) ? wanted : spec).spec.rollout;
  const { moveData: _default, ...others } = wanted.spec.rollout;
  const rollout = { ...others, ...(moveData !== undefined && { moveData }) };
  // skep 0.8 did not write the log rotation.
  const { 'log-opts': _, ...olderConfig } = wanted.spec.engine.config;
  return [wanted.spec.engine.config, olderConfig].some((config) =>
    isSameJson({ ...wanted.spec, engine: { version, config }, rollout, aws: null }, { ...spec.spec, aws: null }),
  );
}

/** Only a warning: skep creates the cluster as soon as an engine is available. */
async function warnWithoutEngine(paths: Paths, context: CliContext): Promise<void> {
  const preflight = await context.hostPreflight(paths);
  try {
    const probe = await preflight.engine(context.signal);
    if (!probe.answers)
      printStderr(
        context,
        printable(`No Docker engine is reachable on this host yet (${probe.why}). To diagnose, run: ${SKEP.doctor()}`),
      );
  } finally {
    preflight.close();
  }
}
