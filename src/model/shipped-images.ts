import type { NextStep } from './diagnosis.ts';
import type { MachineId } from './ids.ts';

/** Images that `skep deploy` builds and sends to the nodes' engines. No registry has them. */

/**
 * Docker tries to pull an image at every task start. Nothing can listen on port 0, so that fails at once, whereas a host
 * name would make each start wait for DNS.
 */
export const SHIPPED_IMAGE_HOST = '127.0.0.1:0';

const SHIPPED_IMAGE = /^127\.0\.0\.1:0\/[a-z\d-]+\/([a-z\d]+):[0-9a-f]{16}$/;

/** How the names of a stack's images start. */
export const shippedPrefixOf = (stack: string): string =>
  `${SHIPPED_IMAGE_HOST}/${stack.toLowerCase().replace(/[^a-z\d]+/g, '-')}/`;

/**
 * @param arch in registry notation, e.g. `amd64`
 * @param digest of the image's config, which is the same on every engine, unlike the image's ID
 */
export const shippedImageName = (stack: string, arch: string, digest: string): string =>
  `${shippedPrefixOf(stack)}${arch}:${digest.replace('sha256:', '').slice(0, 16)}`;

/** Undefined for any other image. */
export const shippedArchOf = (image = ''): string | undefined => SHIPPED_IMAGE.exec(image)?.[1];

export const isShippedImage = (image: string | undefined): image is string => shippedArchOf(image) !== undefined;

/** The shipped images of one node. */
export interface NodeImages {
  /** Image → when the node received it, in ms since the epoch. The last known ones, if the listing has failed. */
  readonly images: Readonly<Record<string, number>>;
  /** False until a listing has ended that is recent, and newer than the last change of a stack or of these images. */
  readonly isCurrent: boolean;
  /** Why the last listing failed, and since when listings have failed. */
  readonly problem?: { readonly text: string; readonly since: number };
  /** Since when this controller has seen the node's engine, in ms since the epoch. */
  readonly since: number;
  /** The last failure to copy an image to the node, and how many there have been since it last received one. */
  readonly failure?: { readonly problem: string; readonly at: number; readonly count: number };
}

export interface ObservedImages {
  /** By machine. */
  readonly nodes: Readonly<Record<string, NodeImages>>;
  /**
   * Image → when its last release was superseded, in ms since the epoch. It outlasts that release's place in the record.
   * After a restart of the controller, it has only the images that left each stack's list last.
   */
  readonly supersededAt?: Readonly<Record<string, number>>;
  /** True while a `supply-images` step runs. */
  readonly isSupplying: boolean;
}

export const LOST_IMAGE_NOTICES = ['BuiltImageLost', 'RollbackImageLost'] as const;

/** A notice of the status, without its subject. */
export interface LostImageNotice {
  readonly kind: (typeof LOST_IMAGE_NOTICES)[number];
  readonly what: string;
  readonly cure: string;
  readonly nextSteps: readonly NextStep[];
}

export interface ImageCopy {
  readonly image: string;
  /** The first that can export the image is used. */
  readonly from: readonly MachineId[];
  readonly to: readonly MachineId[];
}
