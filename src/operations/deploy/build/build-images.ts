import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { CliError } from '../../../base/exit.ts';
import { buildIn } from '../../../compose/built-images.ts';
import { runsOnInstance } from '../../../model/aws-controller.ts';
import { canonicalJson, sha256 } from '../../../model/hash.ts';
import { isSimulated } from '../../../model/provider-traits.ts';
import { shippedArchOf, shippedImageName } from '../../../model/shipped-images.ts';
import { nameList } from '../../../report/words.ts';
import { type BuildTarget, UNKNOWN_DIGEST } from '../choose-builds.ts';
import type { DeployContext } from '../deploy-context.ts';
import type { DeployDraft } from '../deploy-plan.ts';
import { planDeployment, planFiles } from '../plan-deployment.ts';
import { type BakeTarget, bakeFileOf, omittedKeysOf, privilegesOf } from './bake-file.ts';
import { type ResolvedBuild, resolveBuilds, servicesUsedBy } from './build-sections.ts';
import { assertBuildx, type Bake, type BakedImage, bake, bakeLayout, inspectImage } from './buildx.ts';
import { checkContexts } from './check-contexts.ts';
import { exportOf, type ImageExport } from './export-image.ts';
import { withHeartbeat } from './heartbeat.ts';
import { assertCompleteCheckout } from './incomplete-checkout.ts';
import { withRedactedSecrets } from './redact-secrets.ts';
import { scanCheckout } from './scan-checkout.ts';
import { archFor, candidateNodes, queryNodes, type TargetNode } from './target-nodes.ts';

/** The build step of `skep deploy`. It changes neither the specs directory, the cluster nor a registry. */

export interface BuiltImage {
  readonly name: string;
  readonly services: readonly string[];
  /** Its ID in the engine that built it. */
  readonly id: string;
  /** From `docker image inspect`. Omitted if it is simulated. */
  readonly details?: object;
  /** The image that its first service has had so far. */
  readonly previous?: string | undefined;
  /** The nodes to send it to. Empty if it goes to a registry. */
  readonly nodes: readonly TargetNode[];
  /** Omitted if it is simulated, or goes to a registry. */
  readonly archive?: ImageExport;
  /** Its name in the registry. `name` then has a placeholder for the digest, which only the push reveals. */
  readonly pushTo?: string;
}

const unpushed = (pushTo: string, services: readonly string[], id: string): BuiltImage => ({
  name: `${pushTo}@${UNKNOWN_DIGEST}`,
  services,
  id,
  nodes: [],
  pushTo,
});

type Sections = ReadonlyMap<string, ResolvedBuild>;
type Target = BuildTarget & { readonly tag: string; readonly arch: string };

/** A controller on AWS reaches the nodes much faster than the operator's computer, so it supplies the others. The second is a fallback. */
const NODES_OF_INSTANCE_CONTROLLER = 2;

/**
 * Returns the draft with the names of the new images in its entry.
 * @param onChecked called once the plan has been checked, while the build runs
 */
export async function buildImages(
  draft: DeployDraft,
  context: DeployContext,
  onChecked: () => void,
): Promise<{ readonly draft: DeployDraft; readonly images: readonly BuiltImage[] }> {
  const { builds, olderController, current } = draft;
  if (builds.targets.length === 0) return { draft, images: [] };
  const keys = builds.targets.map(({ key }) => key);
  if (olderController !== null)
    throw new CliError(
      `The images that skep builds (${nameList(keys)}) need skep 0.9. ${olderController} Nothing was written.`,
    );
  const git = await planFiles(draft, context);
  const sections = resolveBuilds(draft, keys, context.env);
  const { visible, warning: privateFilesWarning } = await checkContexts({ ...draft, git }, sections, context);
  const checkout = await scanCheckout(draft.project.source, visible, draft.release, context);
  assertCompleteCheckout({ ...draft, builds: { ...builds, checkout } });
  context.warn(describeOmissions(sections));
  // A mistake in the files should not cost a whole build.
  const check = () => planDeployment(draft, context).then(onChecked);
  const building = isSimulated(current.spec.provider)
    ? check().then(() => simulateBuilds(draft, context))
    : runBuilds(draft, sections, check, context);
  // Any earlier, the build's output would scroll the warning off the screen before the question.
  const images = await building.finally(() => context.warn(privateFilesWarning));
  const built = images.flatMap(({ name, services }) => services.map((key) => [key, name]));
  const entry = { ...draft.entry, built: Object.fromEntries(built) };
  const privileges = describePrivileges(sections, draft.project.source);
  return { draft: { ...draft, entry, builds: { ...builds, privileges, checkout } }, images };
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

/** @param check a rejection cancels the build */
async function runBuilds(
  draft: DeployDraft,
  sections: Sections,
  check: () => Promise<void>,
  context: DeployContext,
): Promise<readonly BuiltImage[]> {
  const { builds, project, current } = draft;
  const limit = runsOnInstance(current) ? NODES_OF_INSTANCE_CONTROLLER : Number.POSITIVE_INFINITY;
  const keys = builds.targets.map(({ key }) => key);
  const lastArchs = keys.flatMap((key) => shippedArchOf(project.existing?.built?.[key]) ?? []);
  const early = new AbortController();
  // The nodes almost always have the architecture of the last build, so the build waits for neither them nor the checks.
  const guess =
    lastArchs.length === keys.length
      ? bakeFor(lastArchs, draft, sections, { ...context, signal: AbortSignal.any([context.signal, early.signal]) })
      : null;
  const guessEnded = guess?.catch(() => {});
  async function cancelGuess(): Promise<void> {
    early.abort();
    await guessEnded;
  }
  const { nodes, archs } = await check()
    .then(() => Promise.all([findNodes(draft, limit, context), guess === null && assertBuildx(context)]))
    .then(([found]) => ({ nodes: found, archs: keys.map((key) => archFor(key, found, draft)) }))
    .catch(async (error) => {
      await cancelGuess();
      throw error;
    });
  const baking =
    guess && isDeepStrictEqual(archs, lastArchs)
      ? guess
      : cancelGuess().then(() => bakeFor(archs, draft, sections, context));
  const baked = await baking.catch(async (error) => {
    // Starting buildx once more would compete with a short build for the CPU, so only a failure is worth it.
    if (guess !== null) await assertBuildx(context);
    throw error;
  });
  const nodesOf = (arch: string) => nodes.filter((node) => node.arch === arch).slice(0, limit);
  return withHeartbeat(
    context,
    () => ['Reading the built images'],
    () => identifyImages(baked, sections, nodesOf, draft, context),
  );
}

/** @param archs in the order of the draft's targets */
async function bakeFor(
  archs: readonly string[],
  { builds, project, request }: DeployDraft,
  sections: Sections,
  context: DeployContext,
) {
  context.signal.throwIfAborted();
  const localRepository = `skep-build/${`${request.cluster}-${project.name}`.toLowerCase().replace(/[^a-z\d]+/g, '-')}`;
  const targets = builds.targets.map((target, index) => ({
    ...target,
    tag: `${localRepository}:${target.key.replace(/^\W/, '_')}`,
    arch: archs[index] ?? '',
  }));
  context.print([...describeBuild(targets), ...describePrivileges(sections, project.source)]);
  const shared = withSharedBuilds(targets, sections);
  const results = await bake(
    requestOf(sections, shared, project.source),
    withRedactedSecrets([...sections.values()], context),
  );
  return targets.map((target, index) => ({ ...target, result: results[shared[index]?.key ?? ''] }));
}

/** Gives targets with identical sections the key of the first, which is then built once, with all their tags. */
function withSharedBuilds(targets: readonly Target[], sections: Sections): readonly Target[] {
  const bases = [...sections.values()].flatMap(servicesUsedBy);
  return targets.map((target) => {
    const first = targets.find(
      ({ key, arch }) => arch === target.arch && isDeepStrictEqual(sections.get(key), sections.get(target.key)),
    );
    return first && !bases.includes(target.key) ? { ...target, key: first.key } : target;
  });
}

function requestOf(sections: Sections, targets: readonly BakeTarget[], directory: string): Bake {
  const all = [...sections.values()];
  return {
    file: bakeFileOf(sections, targets),
    targets: [...new Set(targets.map(({ key }) => key))],
    directory,
    privileges: [...new Set(all.flatMap((build) => privilegesOf(build, directory)))],
    hasEntitlements: all.some(({ privileged, entitlements = [] }) => privileged || entitlements.length > 0),
  };
}

/** Names the images by their content. Services whose builds had the same result share one. */
async function identifyImages(
  targets: readonly (Target & { readonly result: BakedImage | undefined })[],
  sections: Sections,
  nodesOf: (arch: string) => readonly TargetNode[],
  { project, paths }: DeployDraft,
  context: DeployContext,
): Promise<readonly BuiltImage[]> {
  const images = new Map<string, BuiltImage>();
  const archives = new Map<string, ImageExport>();
  const isCached = [...sections.values()].every((build) => !build.no_cache && !build.no_cache_filter?.length);
  for (const { key, services, pushTo, arch, tag, result } of targets) {
    const details = (await inspectImage(tag, context).catch(() => null)) ?? {};
    const { Id: id, RootFS, Descriptor } = details;
    if (id === undefined)
      throw new CliError(
        `Docker lacks the image that buildx built for ${key}. Nothing was written: select a builder that can load images with BUILDX_BUILDER, and try again.`,
      );
    if (pushTo) {
      images.set(key, { ...unpushed(pushTo, services, id), details });
      continue;
    }
    // With the containerd image store, some versions of buildx do not report the digest.
    const configDigest = result?.['containerimage.config.digest'] ?? Descriptor?.annotations?.['config.digest'];
    const exportLayout = (layout: string, signal: AbortSignal) =>
      bakeLayout(requestOf(sections, [{ key, tag, arch, layout }], project.source), layout, { ...context, signal });
    const record = join(paths.state, 'layers', `${sha256(tag).slice(0, 16)}.json`);
    const source =
      configDigest && isCached ? { record, configDigest, layers: RootFS?.Layers ?? [], exportLayout } : undefined;
    const archive = archives.get(id) ?? exportOf(id, paths.state, context, source);
    archives.set(id, archive);
    context.defer(archive.close);
    const digest = configDigest ?? (await archive.open()).configDigest;
    const name = shippedImageName(project.name, arch, digest);
    const previous = project.existing?.built?.[key];
    const same = images.get(name) ?? { name, id, details, previous, archive, nodes: nodesOf(arch), services: [] };
    images.set(name, { ...same, services: [...same.services, ...services] });
  }
  // The nodes will need a new image, so it is exported during the plan. Only one archive is on the disk at a time.
  const deployed = Object.values(project.existing?.built ?? {});
  const firstNew = [...images.values()].find(({ name, archive }) => archive && !deployed.includes(name));
  firstNew?.archive?.open().catch(() => {}); // reported by the transfer
  return [...images.values()];
}

/** @param limit the number of nodes of each pool, whose machines are all alike */
async function findNodes(draft: DeployDraft, limit: number, context: DeployContext): Promise<readonly TargetNode[]> {
  const candidates = candidateNodes(draft).filter(
    (node, _, all) => all.filter(({ pool }) => pool === node.pool).indexOf(node) < limit,
  );
  const { targets, unreachable } = await withHeartbeat(
    context,
    () => ['Connecting to the nodes'],
    async () => queryNodes(candidates, await context.nodes(), context),
  );
  for (const line of unreachable) context.warn(`${line}. The controller will copy the images to it.`);
  return targets;
}

function describeBuild(targets: readonly Target[]): readonly string[] {
  const ownArch = process.arch === 'x64' ? 'amd64' : process.arch;
  const describe = ({ key, arch }: Target): string => `Building ${key} for linux/${arch}.`;
  const emulated = `This computer is ${ownArch}, so RUN steps need an emulator, which is slow, and which a hosted runner may lack. BUILDX_BUILDER selects another builder.`;
  return [...targets.map(describe), ...(targets.some(({ arch }) => arch !== ownArch) ? [emulated] : [])];
}

const describePrivileges = (sections: Sections, directory: string): readonly string[] =>
  [...sections].flatMap(([key, build]) => {
    const privileges = privilegesOf(build, directory);
    return privileges.length > 0
      ? `The build of ${key} has the privileges that it declares: ${privileges.join(', ')}`
      : [];
  });

const describeOmissions = (sections: Sections): readonly string[] =>
  [...sections].flatMap(([key, build]) => {
    const omitted = omittedKeysOf(build);
    return omitted.length > 0 ? `Warning: the build of ${key} ignores ${omitted.join(', ')}.` : [];
  });
