import { mapLimit } from '../../../base/concurrency.ts';
import { badInput, CliError } from '../../../base/exit.ts';
import { createGate } from '../../../base/gate.ts';
import { runProgram } from '../../../base/run-program.ts';
import { lastLine } from '../../../base/tail.ts';
import { isWithin } from '../../../compose/project/entries.ts';
import type { Project } from '../../../compose/project/load-project.ts';
import { serviceFactsOf } from '../../../compose/service-data.ts';
import type { ComposeService } from '../../../compose/stack-file.ts';
import { authFor, createLogins } from '../../../controller/stacks/registry/registry-logins.ts';
import { awsCliProblem, MIN_AWS_CLI, needsAwsCli } from '../../../install/aws/aws-cli.ts';
import { userOf } from '../../../model/data/data-users.ts';
import { isScratchPath } from '../../../model/data/storage.ts';
import type { ClusterName, MachineId } from '../../../model/ids.ts';
import { isOneShot } from '../../../model/jobs/one-shot.ts';
import { isScheduled } from '../../../model/jobs/schedule.ts';
import { isSimulated } from '../../../model/provider-traits.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import { isDiscarded } from '../../../model/swarm/local-data-item.ts';
import { readServiceImage, volumePathsOf } from '../../containers/image-volumes.ts';
import { likelyNodes } from '../../containers/likely-nodes.ts';
import { engineOf } from '../../containers/task-containers.ts';
import type { DeployContext } from '../deploy-context.ts';
import type { DeployDraft } from '../deploy-plan.ts';
import type { InspectedImage, InspectedImages } from './built-image.ts';
import { droppedBindsOf } from './check-source.ts';
import { proposedEntryOf, translateDraft, withFields } from './proposed-stack.ts';

/** Compose keeps an image's `VOLUME`, but Swarm deletes it with each task. The entry lists those that need a named volume. */

const MAX_PARALLEL_IMAGES = 4;

/** A job's volume has nothing to keep. It is usually that of a database image which serves as a client. */
const keepsState = ({ deploy = {} }: ComposeService): boolean =>
  !isOneShot(deploy) &&
  !isScheduled(deploy.labels ?? {}) &&
  !isDiscarded(deploy.labels) &&
  deploy.labels?.[LABEL.database] !== 'client';

/** `SERVICE IMAGE` → that image's configuration, with its volumes. */
export type EarlyVolumes = ReadonlyMap<string, Promise<InspectedImage>>;

/** Starts to read the images that this run does not build. The end of the command cancels that. */
export function readVolumesEarly(draft: DeployDraft, context: DeployContext): EarlyVolumes {
  const reads = new Map<string, Promise<InspectedImage>>();
  if (isSimulated(draft.current.spec.provider) || (proposedEntryOf(draft).edition ?? 1) < 2) return reads;
  const ended = new AbortController();
  context.defer(async () => ended.abort());
  const signal = AbortSignal.any([context.signal, ended.signal]);
  const gate = createGate(MAX_PARALLEL_IMAGES);
  const built = draft.builds.targets.flatMap(({ services }) => services);
  for (const [key, service] of Object.entries(translateDraft(draft, { imageVolumes: {} }).file.services)) {
    const { image = '' } = service;
    if (built.includes(key) || !keepsState(service)) continue;
    const read = gate(() => readOnNode(key, image, draft, { ...context, signal }), signal);
    read.catch(() => {}); // reported by `recordImageVolumes`
    reads.set(`${key} ${image}`, read);
  }
  return reads;
}

async function readOnNode(key: string, image: string, draft: DeployDraft, context: DeployContext) {
  const { provider, file: status } = await context.nodes();
  const service = `${draft.project.name}_${key}`;
  const ready = status.status.nodes.filter(({ state }) => state === 'ready' || state === 'leader');
  const [node] = [...likelyNodes(ready, service), ...ready.filter(({ role }) => role === 'worker'), ...ready];
  if (!node) throw new Error('no node is ready');
  async function beforePull() {
    context.print(`Pulling the image of ${key} on ${node?.name}, to read its volumes.`);
    return proposedEntryOf(draft).registryAuth
      ? authFor(image, await createLogins(runProgram, context.env)([image], context.signal))
      : {};
  }
  const engine = engineOf(provider, status.metadata.name as ClusterName, node.name as MachineId, context.clock);
  return readServiceImage<InspectedImage>(engine, { service, image }, beforePull, context.signal).finally(engine.close);
}

/**
 * Returns the draft with `imageVolumes` in its entry. A service whose image cannot be read keeps its list.
 * @param onRead gets each image, so that no other step needs to read it again
 */
export async function recordImageVolumes(
  draft: DeployDraft,
  built: InspectedImages,
  context: DeployContext,
  early: EarlyVolumes = new Map(),
  onRead?: (key: string, image: InspectedImage) => void,
): Promise<DeployDraft> {
  const { imageVolumes: before, ...entry } = proposedEntryOf(draft);
  if ((entry.edition ?? 1) < 2) return draft;
  const { file, project: deployed } = translateDraft(draft, { imageVolumes: {} });

  async function readVolumes(key: string, image: string): Promise<readonly string[]> {
    const read = built.get(key) ?? (await (early.get(`${key} ${image}`) ?? readOnNode(key, image, draft, context)));
    onRead?.(key, read);
    return volumePathsOf(read);
  }

  const services = Object.entries(file.services).filter(([, service]) => keepsState(service));
  if (services.length > 0) await assertAwsCli(draft, context);
  const lists = await mapLimit(services, MAX_PARALLEL_IMAGES, async ([key, { image = '', volumes = [] }]) => {
    const paths = await readVolumes(key, image).catch((error: Error) => {
      if (!context.signal.aborted)
        context.warn(
          `Warning: cannot read the image of ${key}, so any VOLUME of it that imageVolumes does not list is deleted with each task: ${lastLine(error.message)}`,
        );
      return before?.[key] ?? [];
    });
    const unmounted = paths.filter((path) => !volumes.some(({ target }) => target === path));
    // Dropping a volume that the service already has would restart it.
    const scratch = scratchPathsOf(key, unmounted, draft).filter((path) => !before?.[key]?.includes(path));
    return [key, unmounted.filter((path) => !scratch.includes(path))] as const;
  });
  context.signal.throwIfAborted();
  for (const [key, paths] of lists) assertNoSourceVolume(key, paths, draft.loaded, deployed);
  const imageVolumes = Object.fromEntries(lists.filter(([, paths]) => paths.length > 0));
  return before || Object.keys(imageVolumes).length > 0 ? withFields(draft, { imageVolumes }) : draft;
}

/**
 * The paths that need no volume, such as `/tmp`, by the kind that one would have. A volume would pin the service, and
 * keep it from starting its new task first.
 */
function scratchPathsOf(key: string, paths: readonly string[], draft: DeployDraft): readonly string[] {
  if (!paths.some(isScratchPath)) return [];
  const { name } = draft.project;
  const { file } = translateDraft(draft, { imageVolumes: { [key]: [...paths] } });
  const { kinds, targets } = userOf(serviceFactsOf(name, key, file));
  return Object.entries(targets).flatMap(([source, target]) => (kinds[source] === 'scratch' ? target : []));
}

/** Without the AWS CLI, no image can be read, and a new stack has no earlier list to keep. */
async function assertAwsCli({ project, current }: DeployDraft, context: DeployContext): Promise<void> {
  const problem = !project.existing && needsAwsCli(current) && (await awsCliProblem(context));
  if (problem)
    throw new CliError(
      `Cannot read the images on the nodes, so their volumes would be deleted with each task. Reaching the nodes needs AWS CLI ${MIN_AWS_CLI} or later, but ${problem}. Install it, and run the command again. Nothing was written.`,
    );
}

/**
 * A built service loses the bind of its source code. A named volume in that place would be filled once, and then hide
 * the code of every later image. Leaving the volume out is no safer, because the path may hold data.
 */
function assertNoSourceVolume(key: string, paths: readonly string[], written: Project, deployed: Project): void {
  for (const { target } of droppedBindsOf(key, written, deployed)) {
    const path = paths.find((candidate) => isWithin(candidate, target));
    if (path !== undefined)
      throw badInput(
        `${written.locate(['services', key, 'volumes'], target)}: service ${key}: its build context is not mounted at ${target}, and its image has VOLUME ${path}, which would keep the files of the first release. If ${target} has code, build the image without that VOLUME. If it has data, mount a named volume there in compose.skep.yaml. Nothing was written.`,
      );
  }
}
