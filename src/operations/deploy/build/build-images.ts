import { CliError } from '../../../base/exit.ts';
import { buildIn } from '../../../compose/built-images.ts';
import { runsOnInstance } from '../../../model/aws-controller.ts';
import { canonicalJson, sha256 } from '../../../model/hash.ts';
import { isSimulated } from '../../../model/provider-traits.ts';
import { shippedImageName } from '../../../model/shipped-images.ts';
import { nameList } from '../../../report/words.ts';
import { type BuildTarget, UNKNOWN_DIGEST } from '../choose-builds.ts';
import type { DeployContext } from '../deploy-context.ts';
import type { DeployDraft } from '../deploy-plan.ts';
import { planDeployment } from '../plan-deployment.ts';
import { bakeFileOf } from './bake-file.ts';
import { assertBuildx, bake, imageIdOf, saveImage } from './buildx.ts';
import { checkContexts } from './check-contexts.ts';
import { archFor, candidateNodes, queryNodes, type TargetNode } from './target-nodes.ts';

/** The build step of `skep deploy`. It changes neither the specs directory, the cluster nor a registry. */

export interface BuiltImage {
  readonly name: string;
  readonly services: readonly string[];
  /** Its ID in the engine that built it. */
  readonly id: string;
  /** The nodes to send it to. Empty if it goes to a registry. */
  readonly nodes: readonly TargetNode[];
  /** Its name in the registry. `name` then has a placeholder for the digest, which only the push reveals. */
  readonly pushTo?: string;
}

const unpushed = (pushTo: string, services: readonly string[], id: string): BuiltImage => ({
  ...{ name: `${pushTo}@${UNKNOWN_DIGEST}`, services, id, nodes: [], pushTo },
});

/** A controller on AWS reaches the nodes much faster than the operator's computer, so it supplies the others. */
const NODES_OF_INSTANCE_CONTROLLER = 2;

/** Returns the draft with the names of the new images in its entry. */
export async function buildImages(
  draft: DeployDraft,
  context: DeployContext,
): Promise<{ readonly draft: DeployDraft; readonly images: readonly BuiltImage[] }> {
  const { builds, olderController, current, request } = draft;
  if (builds.targets.length === 0) return { draft, images: [] };
  const keys = builds.targets.map(({ key }) => key);
  if (olderController !== null)
    throw new CliError(
      `The controller of ${request.cluster} is skep ${olderController}, which cannot run the images that skep builds (${nameList(keys)}). Upgrade it first. Nothing was written.`,
    );
  // A mistake in the files should not cost a build.
  for (const line of checkContexts(await planDeployment(draft, context), keys)) context.warn(line);
  const images = await (isSimulated(current.spec.provider) ? simulateBuilds : runBuilds)(draft, context);
  const built = images.flatMap(({ name, services }) => services.map((key) => [key, name]));
  return { draft: { ...draft, entry: { ...draft.entry, built: Object.fromEntries(built) } }, images };
}

async function simulateBuilds(draft: DeployDraft, context: DeployContext): Promise<readonly BuiltImage[]> {
  const { builds, loaded, project, request } = draft;
  const nodes = candidateNodes(draft).map(
    ({ name }) => ({ machine: name, arch: 'amd64', isRequired: true }) as TargetNode,
  );
  const keys = builds.targets.map(({ key }) => key);
  context.print(`Not built, because ${request.cluster} is simulated: ${nameList(keys)}.`);
  return builds.targets.map(({ key, services, pushTo }) => {
    const id = `sha256:${sha256(canonicalJson({ ...buildIn(loaded, key) }))}`;
    return pushTo === undefined
      ? { name: shippedImageName(project.name, 'amd64', id), services, id, nodes }
      : unpushed(pushTo, services, id);
  });
}

async function runBuilds(draft: DeployDraft, context: DeployContext): Promise<readonly BuiltImage[]> {
  const { builds, project, paths, request, current } = draft;
  const limit = runsOnInstance(current) ? NODES_OF_INSTANCE_CONTROLLER : Number.POSITIVE_INFINITY;
  const [nodes] = await Promise.all([findNodes(draft, limit, context), assertBuildx(context)]);
  const localRepository = `skep-build/${`${request.cluster}-${project.name}`.toLowerCase().replace(/[^a-z\d]+/g, '-')}`;
  const targets = builds.targets.map((target) => ({
    ...target,
    tag: `${localRepository}:${target.key.replace(/^\W/, '_')}`,
    arch: archFor(target.key, nodes, draft),
  }));
  context.print(describeBuild(targets));
  const file = bakeFileOf(draft, targets, context.env);
  const results = await bake({ file, targets: targets.map(({ key }) => key), directory: project.source }, context);
  const images = new Map<string, BuiltImage>();
  for (const { key, services, pushTo, arch, tag } of targets) {
    const id = await imageIdOf(tag, context);
    if (id === undefined) throw new CliError(`buildx reported no image for ${key}. Nothing was written.`);
    if (pushTo) {
      images.set(key, unpushed(pushTo, services, id));
      continue;
    }
    const digest = results[key]?.['containerimage.config.digest'] ?? (await readConfigDigest(id, paths.state, context));
    const name = shippedImageName(project.name, arch, digest);
    const matching = nodes.filter((node) => node.arch === arch).slice(0, limit);
    images.set(name, { name, id, nodes: matching, services: [...(images.get(name)?.services ?? []), ...services] });
  }
  return [...images.values()];
}

/** @param limit the number of nodes of each pool, whose machines are all alike */
async function findNodes(draft: DeployDraft, limit: number, context: DeployContext): Promise<readonly TargetNode[]> {
  const candidates = candidateNodes(draft).filter(
    (node, _, all) => all.filter(({ pool }) => pool === node.pool).indexOf(node) < limit,
  );
  const { targets, unreachable } = await queryNodes(candidates, await context.nodes(), context);
  for (const line of unreachable) context.warn(`${line}. The controller will copy the images to it.`);
  return targets;
}

function describeBuild(targets: readonly (BuildTarget & { readonly arch: string })[]): readonly string[] {
  const ownArch = process.arch === 'x64' ? 'amd64' : process.arch;
  const describe = ({ key, arch }: (typeof targets)[number]): string => `Building ${key} for linux/${arch}.`;
  const emulated = `This computer is ${ownArch}, so RUN steps need emulation, which is slow. BUILDX_BUILDER selects another builder.`;
  return [...targets.map(describe), ...(targets.some(({ arch }) => arch !== ownArch) ? [emulated] : [])];
}

/** With the containerd image store, some versions of buildx do not report it. */
async function readConfigDigest(id: string, scratch: string, context: DeployContext): Promise<string> {
  const archive = await saveImage(id, scratch, context);
  await archive.close();
  return archive.configDigest;
}
