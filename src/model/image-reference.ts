/** The only parser of image references, which have the form `[registry/]path[:tag][@digest]`. It validates nothing. */

interface ImageParts {
  /** The reference as written, without its tag and digest. */
  readonly name: string;
  readonly tag: string | undefined;
  /** With its algorithm, e.g. `sha256:…`. */
  readonly digest: string | undefined;
}

/** Splits a reference as it is written, and adds no default. */
export function splitImage(image: string): ImageParts {
  const tagged = withoutDigest(image);
  const digest = tagged === image ? undefined : image.slice(tagged.length + 1);
  // A colon before a slash belongs to the registry's port.
  const tag = /:([^:/]+)$/.exec(tagged)?.[1];
  return { name: tag === undefined ? tagged : tagged.slice(0, -tag.length - 1), tag, digest };
}

export const hasDigest = (image: string): boolean => image.includes('@');

export const withoutDigest = (image: string): string => image.split('@')[0] ?? image;

/** Replaces the digest. Without `digest`, returns the reference unchanged. */
export const withDigest = (image: string, digest = ''): string =>
  digest ? `${withoutDigest(image)}@${digest}` : image;

/** Adds `:latest` to a reference that has neither a tag nor a digest, as the Docker client does. */
export function withDefaultTag(image: string): string {
  const { tag, digest } = splitImage(image);
  return tag === undefined && digest === undefined ? `${image}:latest` : image;
}

/** The first path component is a registry if it is `localhost`, or contains a dot, a port or an uppercase letter. */
function splitRegistry(name: string): { readonly registry: string | undefined; readonly path: string } {
  const [first = '', ...rest] = name.split('/');
  const isRegistry = rest.length > 0 && (/[.:A-Z]/.test(first) || first === 'localhost');
  return isRegistry ? { registry: first, path: rest.join('/') } : { registry: undefined, path: name };
}

export const withoutRegistry = (image: string): string => splitRegistry(image).path;

const isDockerHub = (registry = 'docker.io'): boolean => registry === 'docker.io' || registry === 'index.docker.io';

export const HUB_HOST = 'registry-1.docker.io';

interface ImageName {
  /** The registry, e.g. `registry.example.com:5000`. */
  readonly host: string;
  /** E.g. `library/nginx`. */
  readonly repository: string;
  readonly tag: string;
}

/** Where the registry API finds the image. The defaults are Docker Hub and `latest`. */
export function parseImageName(image: string): ImageName {
  const { name, tag = 'latest' } = splitImage(image);
  const { registry, path } = splitRegistry(name);
  if (registry !== undefined && !isDockerHub(registry)) return { host: registry, repository: path, tag };
  return { host: HUB_HOST, repository: path.includes('/') ? path : `library/${path}`, tag };
}

interface NormalizedImage {
  readonly repository: string;
  readonly tag: string;
  readonly digest: string | undefined;
}

/** The reference as an engine lists it: Docker adds `latest`, and removes `docker.io/` and `library/`. */
export function normalizeImage(image: string): NormalizedImage {
  const { name, tag = 'latest', digest } = splitImage(image);
  const { registry, path } = splitRegistry(name);
  return { repository: isDockerHub(registry) ? path.replace(/^library\/(?=[^/]+$)/, '') : name, tag, digest };
}

/** The digest that an engine's `RepoDigests` list for the image's repository. */
export function digestAmong(repoDigests: readonly string[], image: string): string | undefined {
  const { repository } = normalizeImage(image);
  return repoDigests.map(normalizeImage).find((listed) => listed.repository === repository)?.digest;
}

/** Matches the error of a pull that a registry login might have prevented. */
export const NEEDS_LOGIN = /denied|unauthorized|no basic auth credentials|authorization failed|\b40[13] /i;
