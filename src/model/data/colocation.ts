import { splitImage } from '../image-reference.ts';
import { isShippedImage } from '../shipped-images.ts';
import type { DataUser } from './data-users.ts';
import { isReplicatingImage } from './database-image.ts';
import { isBind } from './volumes.ts';

/** With its data on three nodes, an application stops when any of them is lost. With its data on one, only that node matters. */

/** The translation adds it for `platform` and for a built image. */
const PLATFORM_CONSTRAINT = /^node\.platform\./;

const isStore = ({ image, kinds, isClient }: DataUser): boolean =>
  !isClient && (Object.values(kinds).includes('exclusive') || isReplicatingImage(image));

/** Whether the two services may be replicas of one database or broker, which must not share a node. */
function arePeers(a: DataUser, b: DataUser): boolean {
  const { name } = splitImage(a.image);
  // All built images of a stack have the same name.
  const isSameSoftware = isShippedImage(a.image) ? a.image === b.image : name === splitImage(b.image).name;
  const isSeparate = b.writes.length > 0 && !a.writes.some((source) => b.writes.includes(source));
  return isStore(a) && isStore(b) && isSeparate && isSameSoftware;
}

/** skep does not know which nodes have a host path. Docker finds one, because the others reject the task. */
const hasBind = ({ mounts }: DataUser): boolean => mounts.some(isBind);

/** Whether the service's file leaves the choice of its node to skep. */
export const isFreelyPlaced = (user: DataUser): boolean =>
  !hasBind(user) && user.constraints.every((constraint) => PLATFORM_CONSTRAINT.test(constraint));

/** The services of a stack whose data belongs on one node. */
export function colocatedUsers(users: readonly DataUser[]): readonly DataUser[] {
  const pinned = users.filter(({ hasHome, isGlobal, writes }) => hasHome && !isGlobal && writes.length > 0);
  return pinned.filter(
    (user) => user.replicas === 1 && isFreelyPlaced(user) && !pinned.some((other) => arePeers(user, other)),
  );
}
