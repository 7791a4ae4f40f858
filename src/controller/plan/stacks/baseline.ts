import { SKEP } from '../../../model/commands.ts';
import {
  type DesiredService,
  STACK_IMAGE_LABEL,
  type StackRecord,
  type VerifiedService,
} from '../../../model/stack.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import { digestOf } from '../../../model/swarm/spec-fields.ts';
import type { ServiceView } from '../../../model/swarm/swarm-view.ts';
import {
  declaredImage,
  deployedDigest,
  differingFields,
  imageDifference,
  isComparable,
  pairsOf,
  partsOf,
} from './comparison.ts';
import { confirmation, type StackPlan, type StackSituation } from './verdict.ts';

/**
 * The record holds a baseline for each service: the hash of its spec, by which skep notices a change. A service counts as
 * deployed only after it was compared with its files; one that differs is listed in `mismatches`.
 */

type Baseline = Pick<StackRecord, 'services' | 'verified' | 'mismatches'>;

const specHashOf = ({ deployment }: ServiceView): string => deployment?.specHash ?? '';

const unverified = (declared: DesiredService, one: StackSituation): VerifiedService => ({
  of: digestOf(declaredImage(declared, one)),
});

function verifiedNow(declared: DesiredService, { deployment }: ServiceView, one: StackSituation): VerifiedService {
  const { spec } = deployment ?? {};
  return { ...unverified(declared, one), ...(spec && { digest: spec.digest, networks: spec.networks }) };
}

const withEntries = (
  services: Baseline['services'],
  verified: Baseline['verified'],
  mismatches: Baseline['mismatches'],
): Baseline => ({
  services,
  ...(verified && Object.keys(verified).length > 0 && { verified }),
  ...(mismatches && Object.keys(mismatches).length > 0 && { mismatches }),
});

/** Verifies the services after a deployment. Unchanged services need only an image check. */
export function baselineAfter(one: StackSituation, before: StackRecord | undefined): Baseline {
  const verified: Record<string, VerifiedService> = {};
  const mismatches: Record<string, number> = {};
  for (const [declared, service] of pairsOf(one)) {
    const { name, hash } = declared;
    const known = before?.verified?.[name];
    if (known) verified[name] = known;
    // A service with a different version will be rolled back or redeployed anyway.
    if (service.labels[LABEL.deployed] !== hash || isInherited(declared, service, one, before)) continue;
    const failures = before?.mismatches?.[name];
    const isTouched = failures !== undefined || before?.services[name] !== specHashOf(service);
    // The deployment may have created a network, or resolved a tag that had no digest before.
    const expected = known && { of: known.of, ...(known.digest && { digest: known.digest }) };
    const differs = isTouched
      ? differingFields(declared, service, one, expected).length > 0
      : imageDifference(declared, service, one, expected) !== null;
    if (differs) mismatches[name] = (failures ?? 0) + 1;
    else verified[name] = verifiedNow(declared, service, one);
  }
  const services = Object.fromEntries(one.seen.map((service) => [service.name, specHashOf(service)]));
  return withEntries(services, verified, mismatches);
}

/**
 * The baseline during a deployment. It retains the services whose files did not change, so that their drift is still
 * detected.
 * @param changed the services that are missing, or whose files changed
 * @param isRetry an operator requested the deployment, which resets the failure counts
 */
export function baselineDuring(
  one: StackSituation,
  before: StackRecord | undefined,
  names: readonly string[],
  changed: readonly string[],
  isRetry: boolean,
): Baseline {
  const unchanged = <T>(all: Readonly<Record<string, T>> = {}) =>
    Object.entries(all).filter(([name]) => !changed.includes(name));
  const verified = { ...before?.verified };
  for (const declared of one.desired.services.filter(({ name }) => names.includes(name))) {
    const isThere = one.seen.some(({ name }) => name === declared.name);
    if (!isThere || deployedDigest(declared, one, verified[declared.name]) === undefined)
      verified[declared.name] = unverified(declared, one);
  }
  const mismatches = unchanged(before?.mismatches).map(([name, count]) => [name, isRetry ? 0 : count] as const);
  return withEntries(Object.fromEntries(unchanged(before?.services)), verified, Object.fromEntries(mismatches));
}

/**
 * Accepts changes after which a service still matches its files, such as a label that skep advised. Adds what earlier
 * versions of skep did not record.
 */
export function refreshBaseline(one: StackSituation, note: StackRecord): StackRecord {
  const { services: hashes, verified: known, mismatches: failed, ...rest } = note;
  const [services, verified, mismatches] = [{ ...hashes }, { ...known }, { ...failed }];
  const isAgreed = inheritedDrift(one, note)?.isGiven;
  for (const [declared, service] of pairsOf(one)) {
    const { name, hash } = declared;
    const isUnchanged = hashes[name] === specHashOf(service);
    if (isInherited(declared, service, one, note)) {
      if (!isAgreed) continue;
      verified[name] = unverified(declared, one);
      mismatches[name] = 0;
    } else if (note.hash !== '' && service.labels[LABEL.deployed] === hash) {
      const isVerified = isUnchanged && !(name in mismatches);
      // Without the networks' IDs, a change of networks would pass unnoticed.
      const hasNetworks = known?.[name]?.networks !== undefined || name in mismatches;
      const mayMatch = isUnchanged || (isComparable(service, one) && hasNetworks);
      if (isVerified || (mayMatch && differingFields(declared, service, one, known?.[name]).length === 0)) {
        services[name] = specHashOf(service);
        verified[name] = { ...known?.[name], ...verifiedNow(declared, service, one) };
        delete mismatches[name];
      } else verified[name] ??= unverified(declared, one);
    }
  }
  return { ...rest, ...withEntries(services, verified, mismatches) };
}

/** Service → the image that a deployment must specify, because the Docker CLI would otherwise keep the running one. */
export function imagesToRestore(
  one: StackSituation,
  names: readonly string[],
  before: StackRecord | undefined,
): Readonly<Record<string, string>> {
  const entries = pairsOf(one).flatMap(([declared, service]) => {
    const verified = before?.verified?.[declared.name];
    if (!names.includes(declared.name) || imageDifference(declared, service, one, verified) === null) return [];
    const image = declaredImage(declared, one);
    const digest = image.includes('@') ? '' : deployedDigest(declared, one, verified);
    if (!digest && !wasDeployedWith(declared, service, one)) return [];
    const [name = '', own = digest] = image.split('@');
    // The docker client adds `:latest` only to a name without a digest.
    const tagged = /:[^/]+$/.test(name) || declared.image?.includes('@') ? name : `${name}:latest`;
    return [[declared.name, own ? `${tagged}@${own}` : image] as const];
  });
  return Object.fromEntries(entries);
}

/** The files named the same image at the last deployment. */
function wasDeployedWith(declared: DesiredService, { labels }: ServiceView, one: StackSituation): boolean {
  const image = canonical(declaredImage(declared, one));
  const named = [labels[LABEL.image], labels[STACK_IMAGE_LABEL]];
  return labels[LABEL.deployed] === declared.hash || named.some((one) => one !== undefined && canonical(one) === image);
}

const canonical = (image: string): string => Object.values(partsOf(image)).join(' ');

/** Earlier versions of skep did not revert a changed image, so the service may have run it for months. */
const isInherited = (
  declared: DesiredService,
  service: ServiceView,
  one: StackSituation,
  note: StackRecord | undefined,
): boolean =>
  note?.verified?.[declared.name] === undefined &&
  LABEL.deployed in service.labels &&
  imageDifference(declared, service, one) !== null &&
  wasDeployedWith(declared, service, one);

interface InheritedDrift extends ReturnType<typeof confirmation> {
  readonly names: readonly string[];
  /** E.g. `shop_db (image is postgres:17 instead of postgres:16)`. */
  readonly what: string;
}

/** Images that already differed from the files when this version of skep first observed them, or null. */
export function inheritedDrift(one: StackSituation, note: StackRecord | undefined): InheritedDrift | null {
  const found = pairsOf(one).filter(([declared, service]) => isInherited(declared, service, one, note));
  if (found.length === 0) return null;
  const what = found.map(([declared, service]) => `${service.name} (${imageDifference(declared, service, one)})`);
  const images = found.map(([declared, { name, image }]) => `${name} ${image} ${declaredImage(declared, one)}`);
  const names = found.map(([{ name }]) => name);
  return { ...confirmation(one.at, `revert ${images.join(' ')}`), names, what: what.join(', ') };
}

/** Reverting such an image could downgrade a database. */
export const inheritedDriftHold = ({ what, change }: InheritedDrift): StackPlan => ({
  state: 'Held',
  because: `changed before skep verified images: ${what}; reverting could be a downgrade; set the running image in the compose file, or run ${SKEP.confirm('NAME', change)} to revert it`,
  change,
});
