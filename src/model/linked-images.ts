import { normalizeImage, splitImage, withoutDigest } from './image-reference.ts';
import type { ClusterStatus } from './status/status.ts';

/** A stack may take an image from a file that is linked from outside the checkout, whose values skep does not print. */

const HIDDEN = '***';

/** The services whose declared image the status hides. */
export const servicesWithHiddenImage = (stacks: ClusterStatus['stacks'] = []): readonly string[] =>
  stacks.flatMap(({ services = [] }) => services.flatMap(({ name, image }) => (image === HIDDEN ? name : [])));

/**
 * Returns a function that hides these images in a text, also as Docker's errors spell them. An image of a single word,
 * such as `redis`, may be a name or an ordinary word too, so it is hidden only as the whole value of an image field.
 */
export function imageHiderOf(images: readonly string[]): (text: string, path?: string) => string {
  const spellings = images.flatMap((image) => {
    const { repository, tag } = normalizeImage(image);
    return [image, withoutDigest(image), splitImage(image).name, repository, `${repository}:${tag}`];
  });
  const patterns = spellings
    .filter((spelling) => /[:/]/.test(spelling))
    .sort((a, b) => b.length - a.length)
    .map((spelling) => spelling.replace(/\W/g, '\\$&'));
  if (patterns.length === 0) return (text) => text;
  const pattern = new RegExp(`(?<![\\w.-])(${patterns.join('|')})(?![\\w-]|[.:]\\w)`, 'g');
  return (text, path = '') =>
    images.includes(text) && /\.(image|deployed|running(Images)?\.\d+|from|to)$/.test(path)
      ? HIDDEN
      : text.replace(pattern, HIDDEN);
}
