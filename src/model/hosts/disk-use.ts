/** Usage of the disk that stores an engine's images, in bytes. */
export interface DiskUse {
  readonly total: number;
  readonly free: number;
  /** The images' location, if the engine's other data is on a different disk. */
  readonly imagesAt?: string;
  /** Images left by services: untagged, used by no container, and available to pull again. */
  readonly images: readonly UnusedImage[];
  /** Empty while usage is within the spec's limit, or if volumes are on a different disk. */
  readonly volumes: readonly { readonly name: string; readonly size: number }[];
}

export interface UnusedImage {
  readonly id: string;
  /** The references by which registries and services identify the image. */
  readonly digests: readonly string[];
  /** Includes layers shared with other images, which removal does not free. */
  readonly size: number;
  /** How long this controller has seen the image without a container. */
  readonly unusedMs: number;
}

/** @param limit as written in the spec, e.g. `80%` */
export const exceedsDiskLimit = ({ total, free }: Pick<DiskUse, 'total' | 'free'>, limit: string): boolean =>
  total - free > total * percentToFraction(limit);

export const percentToFraction = (limit: string): number => Number.parseInt(limit, 10) / 100;
