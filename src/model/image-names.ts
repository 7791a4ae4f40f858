import { isShippedImage } from './shipped-images.ts';

/** How text names commits and shipped images. JSON has the full names. */

/** Shipped image → the commit from which it was built, as `shortCommit` formats it. */
export type ImageLabels = Readonly<Record<string, string>>;

interface Commit {
  readonly commit: string;
  readonly isDirty?: boolean | undefined;
}

const SHIPPED_IMAGES = /127\.0\.0\.1:0\/[a-z\d-]+\/[a-z\d]+:[0-9a-f]{16}/g;
/** A cold build of the same commit has another digest. */
const SAME_COMMIT = /(?<![\w:/])([0-9a-f]{8}(?:\+dirty)?) → \1(?![\w+])/g;

/** `4e1a9c2f`, or `4e1a9c2f+dirty` if the work tree had uncommitted changes. */
export const shortCommit = ({ commit, isDirty }: Commit): string => `${commit.slice(0, 8)}${isDirty ? '+dirty' : ''}`;

/** A shipped image by its commit, or else as `build 31f234bc`. Any other image keeps its name. */
export const describeImage = (image: string, labels: ImageLabels = {}): string =>
  isShippedImage(image) ? (labels[image] ?? `build ${image.slice(-16, -8)}`) : image;

/** Replaces the shipped images in a text. A change between two builds of a commit becomes `4e1a9c2f → 4e1a9c2f, rebuilt`. */
export function withImageLabels(text: string, labels: ImageLabels = {}): string {
  const labelled = text.replace(SHIPPED_IMAGES, (image) => describeImage(image, labels));
  return labelled === text ? text : labelled.replace(SAME_COMMIT, '$&, rebuilt');
}

export const shippedImagesIn = (text: string): readonly string[] => text.match(SHIPPED_IMAGES) ?? [];

/** @param images image → the commit from which it was built, if that is known */
export const imageLabelsOf = (images: Readonly<Record<string, Commit | null | undefined>>): ImageLabels =>
  Object.fromEntries(
    Object.entries(images).flatMap(([image, commit]) =>
      commit && isShippedImage(image) ? [[image, shortCommit(commit)]] : [],
    ),
  );

/** `4e1a9c2f “Fix the checkout total” by Ben` */
export const describeSourceCommit = (
  source: Commit & { readonly subject?: string | undefined; readonly author?: string | undefined },
): string =>
  `${shortCommit(source)}${source.subject ? ` “${source.subject}”` : ''}${source.author ? ` by ${source.author}` : ''}`;
