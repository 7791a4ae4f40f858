import { shellQuote } from '../../../base/shell-quote.ts';
import { isSystemPath } from '../../../model/data/admission.ts';
import type { DataAction, StageAction } from '../../../model/data/data-work.ts';
import { holdsDatabase } from '../../../model/data/database-directory.ts';
import type { DatabaseMethodName } from '../../../model/data/snapshot.ts';
import { withDatabaseSetup } from '../database-setup.ts';
import { loginVariables, TASK_ACCESS } from './database-login.ts';
import { asLines, type ContainerMount, type JobContext, type ScriptJob } from './job.ts';
import { runScript } from './script-container.ts';
import { mountsFor, pathOf } from './sources.ts';
import { createStaging, STAGED } from './staging.ts';
import { runningTask, type TaskContainerDetails } from './task-container.ts';
import { readTemplate, startTwin } from './twin.ts';
import { EXCHANGE, isolatedMount, type TaskTemplate, TWIN_LABELS } from './twin-spec.ts';

/** A restore and a restore test load a dump with the same job. They differ only in where the twin's files go. */

/** What the twin gets instead of one of the service's volumes or bind mounts. */
interface Area {
  readonly source: string;
  readonly mount: Omit<ContainerMount, 'Target'>;
  readonly isFile: boolean;
  /** Paths in the data container. */
  readonly stagedPath: string;
  readonly livePath: string;
}

interface StagingLayout {
  readonly areas: readonly Area[];
  readonly mounts: readonly ContainerMount[];
  readonly variables: Readonly<Record<string, string>>;
}

export async function loadDumpJob(
  method: DatabaseMethodName,
  action: Extract<DataAction, { kind: 'stage' | 'prove' }>,
  context: JobContext,
): Promise<ScriptJob> {
  const { engine, service, signal } = context;
  const template = upgraded(await readTemplate(context), action.upgrade);
  const serviceMounts = template.ContainerSpec.Mounts ?? [];
  const task = await runningTask(engine, service, signal);
  const layout =
    action.kind === 'stage'
      ? await stagingSpace(template, action, context)
      : await scratchSpace(serviceMounts, task, context);
  const areaOf = ({ Source, ReadOnly }: ContainerMount) =>
    ReadOnly ? undefined : layout.areas.find(({ source }) => source === Source);
  const twinMounts = serviceMounts.flatMap((mount): readonly ContainerMount[] => {
    const area = areaOf(mount);
    if (!area) return isolatedMount(mount);
    return [area.isFile ? { ...mount, ReadOnly: true } : { ...area.mount, Target: mount.Target }];
  });
  const command = await startTwin(context, method, template, twinMounts);
  const areaLines = [...serviceMounts]
    .sort((a, b) => b.Target.length - a.Target.length)
    .map((mount) => {
      const area = areaOf(mount);
      const paths = area && !area.isFile ? [area.stagedPath, area.livePath] : [];
      return [mount.Target.replace(/\/+$/, ''), ...paths].join('\t');
    });
  return {
    script: 'stage-database.sh',
    variables: {
      ...layout.variables,
      ...(task && loginVariables(method, task)),
      SKEP_WAY: method,
      SKEP_SNAPSHOT: action.backup,
      SKEP_AREAS: asLines(areaLines),
      SKEP_TWIN_COMMAND: command.map(shellQuote).join(' '),
      ...(action.kind === 'stage' && action.dropDatabases && { SKEP_DROP_DATABASES: '1' }),
      ...(action.upgrade && { SKEP_IS_UPGRADE: '1' }),
      ...(action.kind === 'prove' && action.upgrade && { SKEP_CHECK_UPGRADE: '1' }),
      ...(action.kind === 'stage' && action.ignoreErrors && { SKEP_IGNORE_ERRORS: '1' }),
    },
    mounts: [...layout.mounts, EXCHANGE],
    hostConfig: TASK_ACCESS,
  };
}

/** The task template that the service will have after a major upgrade. */
const upgraded = (template: TaskTemplate, upgrade: StageAction['upgrade']): TaskTemplate =>
  upgrade ? { ...template, ContainerSpec: withDatabaseSetup(template.ContainerSpec, upgrade) } : template;

/**
 * Stages the action's sources, and the volume with the data directory even if it is not local. Other remote volumes stay
 * out: the swap would wait for containers that use them, which the planner does not stop.
 */
async function stagingSpace(
  { ContainerSpec }: TaskTemplate,
  action: StageAction,
  context: JobContext,
): Promise<StagingLayout> {
  const staged = (ContainerSpec.Mounts ?? []).filter(
    ({ Source, Target, ReadOnly }) =>
      Source && !ReadOnly && (action.sources.includes(Source) || holdsDatabase(Target, ContainerSpec.Env ?? [])),
  );
  const partial = staged.find(({ VolumeOptions }) => VolumeOptions?.Subpath);
  if (partial) throw new Error(`cannot restore into ${partial.Source}: a mount with a volume subpath is not supported`);
  const sources = [...new Set(staged.flatMap(({ Source }) => Source ?? []))].filter(
    (source) => !action.exclude?.includes(source),
  );
  const staging = await createStaging(context, { sources, mark: action.mark });
  const existing = staging.areas.filter(({ exists }) => exists).map(({ source }) => source);
  return {
    areas: staging.areas.map(({ source, mount, fileName }, index) => ({
      source,
      mount,
      isFile: fileName !== null,
      stagedPath: `${STAGED}/${index}`,
      livePath: pathOf(source),
    })),
    mounts: [...staging.mounts, ...mountsFor(existing).map((mount) => ({ ...mount, ReadOnly: true }))],
    variables: staging.variables,
  };
}

/** Volumes that are removed with the twin. The task's own mounts are there read-only, for their configuration files. */
async function scratchSpace(
  serviceMounts: readonly ContainerMount[],
  task: TaskContainerDetails | null,
  context: JobContext,
): Promise<StagingLayout> {
  const live = task?.mounts ?? [];
  const sources = [...new Set(serviceMounts.flatMap(({ Source }) => Source ?? []))].filter(
    (source) => live.some(({ Source }) => Source === source) && !isSystemPath(source),
  );
  const binds = live.filter(({ Type }) => Type === 'bind');
  const variables = { SKEP_PATHS: asLines(binds.map(({ Target }) => Target)) };
  const probe: ScriptJob = { script: 'probe-mounts.sh', mounts: binds, variables, isOffline: true };
  const files = binds.length > 0 ? (await runScript(context, probe)).split('\n') : [];
  const areas = sources.map((source, index) => ({
    source,
    mount: { Type: 'volume', Source: `${EXCHANGE.Source}-${index}`, VolumeOptions: { Labels: TWIN_LABELS } },
    isFile: files.includes(pathOf(source)),
    stagedPath: `${STAGED}/${index}`,
    livePath: pathOf(source),
  }));
  const scratch = areas.map(({ mount, stagedPath }) => ({ ...mount, Target: stagedPath }));
  return { areas, mounts: [...live, ...scratch], variables: { SKEP_STAGED: STAGED } };
}
