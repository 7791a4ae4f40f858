import { parseJson } from '../base/parse-json.ts';
import { fail } from '../base/result.ts';
import type { StackDeclaration } from '../model/cluster-spec/stacks-schema.ts';
import { canonicalJson, sha256 } from '../model/hash.ts';
import type { ObservedRelease, StackFilesResult } from '../model/stack.ts';
import {
  earlierSecretsOf,
  entryWithRelease,
  releaseFilesIn,
  type StackSource,
  stackSourceSchema,
  withEntryImages,
} from '../model/stack-source.ts';
import { memoryEntries } from './project/entries.ts';
import { type ProjectAccess, renderProject } from './render-project.ts';
import type { RenderedStack } from './rendered-stack.ts';
import { filesIn } from './stack-file.ts';

export type ReleaseRendering = StackFilesResult<RenderedStack> & { readonly release?: ObservedRelease };

/**
 * Renders a stack with `released: true`. It reads no file: a copy in the specs directory may be of any age.
 * @param text the content of the release's file
 */
export async function renderRelease(
  entry: StackDeclaration,
  text: string,
  { directory, run, decrypt }: Omit<ProjectAccess, 'read'>,
  signal: AbortSignal,
): Promise<ReleaseRendering> {
  const stored = parseJson(stackSourceSchema, text);
  if (stored === null)
    return { ...fail('its release is damaged, or was written by a newer version of skep'), isReleaseMissing: true };
  const source = withEntryImages(stored, entry);
  const files = releaseFilesIn(directory, source);
  const access: ProjectAccess = {
    directory,
    read: memoryEntries(files),
    run,
    decrypt: (path, inner) => decrypt(path, inner, files.get(path)),
  };
  const result = await renderProject(entryWithRelease(entry, source), access, signal);
  const release = observedReleaseOf(source, stored);
  // The advice for a missing file is to copy it to the controller's host, which would not help.
  if (!result.ok) return { ...fail(result.problem), ...(result.errors && { errors: result.errors }), release };
  const unknown = Object.keys(source.entry.built ?? {}).find(
    (key) => stored.entry.built?.[key] === undefined && !(key in result.value.file.services),
  );
  if (unknown !== undefined)
    return { ...fail(`its entry has ${unknown} under built, but its release has no such service`), release };
  const used = new Set(filesIn(result.value.file));
  const released = new Map([...files].filter(([path]) => used.has(path)));
  const notices = [...result.value.notices, ...leftoverNotices(entry, source)];
  return { ok: true, value: { ...result.value, released, notices }, release };
}

const idOf = ({ releasedAt, entry }: StackSource): string =>
  sha256(canonicalJson([releasedAt, entry.built ?? {}])).slice(0, 12);

/** @param source `stored` with the images of its entry */
function observedReleaseOf(source: StackSource, stored: StackSource): ObservedRelease {
  const { commit, releasedBy, entry, imageCommits, replaced = [] } = source;
  const images = Object.entries(entry.built ?? {}).map(([key, image]) => [image, imageCommits[key] ?? null]);
  const earlier = new Set(replaced.flatMap(({ deployments }) => deployments));
  const since = [...earlier].filter((hash) => earlierSecretsOf(stored, hash).length > 0);
  const changedSecrets = since.length > 0 && { changedSecrets: { since, id: idOf(stored) } };
  return { id: idOf(source), commit, releasedBy, images: Object.fromEntries(images), ...changedSecrets };
}

function leftoverNotices({ built = {} }: StackDeclaration, { entry }: StackSource): readonly string[] {
  const unused = Object.keys(built).filter((key) => built[key] !== entry.built?.[key]);
  return unused.length === 0
    ? []
    : [`its release replaces the image of ${unused.join(', ')} under built: remove that from the stack's entry`];
}
