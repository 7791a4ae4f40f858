import { normalizeImage, splitImage } from '../model/image-reference.ts';

/**
 * The names of an image after it is copied to a node. Docker copies no digest, and no name if the image was referenced
 * by digest or ID. Such an image gets a tag derived from its digest or ID.
 */
export interface ImageNames {
  /** The tag that indicates that the node has the image. */
  readonly tag: string;
  /** Additional tags that users expect the image to have. */
  readonly extraTags: readonly string[];
  /** The name that Docker lists if the node pulled the image itself. Null if the image is not referenced by digest. */
  readonly pulledName: string | null;
}

export function imageNames(image: string): ImageNames {
  const id = /^(?:sha256:)?([0-9a-f]{64})$/.exec(image)?.[1];
  if (id) return { tag: `skep-preloaded:sha256-${id}`, extraTags: [], pulledName: null };
  const { repository, tag, digest } = normalizeImage(image);
  if (digest === undefined) return { tag: `${repository}:${tag}`, extraTags: [], pulledName: null };
  return {
    tag: `${repository}:${digest.replace(':', '-')}`,
    extraTags: splitImage(image).tag === undefined ? [] : [`${repository}:${tag}`],
    pulledName: `${repository}@${digest}`,
  };
}
