import { DEFAULT_PROXY_IMAGE } from '../cluster-spec/routes-schema.ts';
import { splitImage } from '../image-reference.ts';
import { LABEL } from '../swarm/labels.ts';
import type { ServiceView } from '../swarm/swarm-view.ts';
import { PROXY_KIND } from './route.ts';

/** Which image the proxy runs. It changes only together with a change of the spec, whose plan names it. */

/** skep 0.8 stored its default in the spec. */
export const PROXY_IMAGE_OF_0_8 = 'caddy:2.10';
const FORMER_PROXY_IMAGES = [PROXY_IMAGE_OF_0_8, 'caddy:2.11'];

/** @param image may have a digest that `name` lacks */
const hasImageName = (image: string, name: string): boolean => image === name || image.startsWith(`${name}@`);

export const isFormerProxyImage = (image: string): boolean =>
  FORMER_PROXY_IMAGES.some((name) => hasImageName(image, name));

/** Whether a proxy with this image satisfies `spec.https.image`. */
export const isProxyImage = (image: string, declared: string | undefined): boolean =>
  declared ? hasImageName(image, declared) : hasImageName(image, DEFAULT_PROXY_IMAGE) || isFormerProxyImage(image);

/**
 * The image to which a running proxy moves. Undefined if it keeps its image.
 * @param isEdited whether the proxy restarts anyway for a person's edit, whose plan has announced that
 */
export function proxyImageChange(running: string, declared: string | undefined, isEdited: boolean): string | undefined {
  const wanted = declared ?? DEFAULT_PROXY_IMAGE;
  const stays = isEdited ? hasImageName(running, wanted) : isProxyImage(running, declared);
  return stays ? undefined : wanted;
}

/** Whether the image's tag names Caddy 2.7 or later, which can leave WebSockets open in a reload. 2.6 rejects that setting. */
export const keepsWebSockets = (image: string): boolean =>
  Number(/^v?2\.(\d+)/.exec(splitImage(image).tag ?? '')?.[1]) >= 7;

/** The name of the proxy's image. Undefined if there is no proxy. */
export function runningProxyImage(services: readonly ServiceView[] | null | undefined): string | undefined {
  const proxy = services?.find(({ labels }) => labels[LABEL.kind] === PROXY_KIND.service);
  return proxy?.image === undefined || proxy.image.startsWith('sha256:') ? proxy?.labels[LABEL.image] : proxy.image;
}
