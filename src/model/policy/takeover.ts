import { canonicalJson, sha256 } from '../hash.ts';

/**
 * Identifies the takeover of a stack from exactly these files and exactly these running services. `skep adopt --stacks`
 * verifies that such a takeover restarts nothing, and the operator's consent applies only while neither has changed.
 * @param filesHash the hash of the rendered stack
 */
export function takeoverDigest(
  filesHash: string,
  services: readonly { readonly id: string; readonly version: number }[],
): string {
  return sha256(canonicalJson([filesHash, services.map(({ id, version }) => `${id}@${version}`).sort()])).slice(0, 16);
}
