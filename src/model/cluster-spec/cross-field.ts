import { PROVIDER_KINDS, type ProviderKind } from '../ids.ts';
import { TRAITS, usesExistingMachines } from '../provider-traits.ts';
import { validateAws } from './cross-field-aws.ts';
import { validateCloud } from './cross-field-cloud.ts';
import { validateHosts } from './cross-field-hosts.ts';
import { validateRoutes } from './cross-field-routes.ts';
import { nodeAt, type Path, pathText } from './document-path.ts';
import type { Located } from './locate.ts';
import { overlap, parseNetwork } from './network.ts';
import { validateNoOverlap } from './overlaps.ts';
import { collide, type Publish, parsePublish } from './publish.ts';
import { addressPools, pathsAt, poolPaths, type ReportErrorAt, textsAt } from './raw-document.ts';
import { DEFAULT_MAX_SURGE, DEFAULT_MAX_UNAVAILABLE } from './rollout-schema.ts';
import { DEFAULT_SUBNET_SIZE, DEFAULT_ZONES } from './schema.ts';

/**
 * Validations that span several fields. They read the raw document and skip values of the wrong type, so they run even
 * if other fields are invalid.
 */
export function validateAcrossFields(root: Located, reportAt: ReportErrorAt): void {
  const providerValue = nodeAt(root, ['spec', 'provider'])?.value;
  const provider = PROVIDER_KINDS.find((kind) => kind === providerValue);
  if (provider) PROVIDER_VALIDATORS[provider](root, reportAt);
  if (provider) validateCare(root, provider, reportAt);
  if (provider) validateMoveData(root, provider, reportAt);
  if (provider) validateController(root, provider, reportAt);
  if (provider) validateRoutes(root, provider, reportAt);
  validateUniqueNames(root, reportAt);
  validateAddressPools(root, reportAt);
  validatePublishedPorts(root, reportAt);
  validateDrainedManagers(root, reportAt);
  validateRanges(root, reportAt);
  validateRolloutLimits(root, reportAt);
  validateStackOrder(root, reportAt);
  validateStackFormat(root, reportAt);
}

function validateCare(root: Located, provider: ProviderKind, reportAt: ReportErrorAt): void {
  const replaced = `machines on ${provider} are replaced`;
  const reboot = ['spec', 'care', 'reboot'];
  if (!usesExistingMachines(provider) && nodeAt(root, reboot)?.value === 'WhenNeeded')
    reportAt(reboot, `applies only to existing servers (provider hosts); ${replaced}`);
  const images = ['spec', 'care', 'images'];
  if (!TRAITS[provider].reportsDiskUsage && nodeAt(root, images) !== null)
    reportAt(images, 'applies only to machines that skep reaches over SSH (providers hosts and cloud)');
}

function validateMoveData(root: Located, provider: ProviderKind, reportAt: ReportErrorAt): void {
  if (!usesExistingMachines(provider)) return;
  for (const parent of [['spec'], ...pathsAt(root, ['spec', 'workers'])]) {
    const path = [...parent, 'rollout', 'moveData'];
    if (nodeAt(root, path)?.value === true)
      reportAt(
        path,
        'does not apply to existing servers (provider hosts), which are upgraded in place and keep their data',
      );
  }
}

function validateController(root: Located, provider: ProviderKind, reportAt: ReportErrorAt): void {
  const controller = ['spec', 'controller'];
  const runsOn = [...controller, 'runsOn'];
  if (nodeAt(root, runsOn)?.value === 'Instance') {
    if (provider !== 'aws') reportAt(runsOn, 'Instance applies only to provider aws');
  } else if (!usesExistingMachines(provider) && nodeAt(root, controller) !== null)
    reportAt(controller, 'applies only to existing servers (provider hosts)');
}

/** A stack can depend only on earlier stacks, which rules out cycles. */
function validateStackOrder(root: Located, reportAt: ReportErrorAt): void {
  const earlierStacks: string[] = [];
  for (const path of pathsAt(root, ['spec', 'stacks'])) {
    for (const { path: itemPath, text } of textsAt(root, [...path, 'after'])) {
      if (earlierStacks.includes(text)) continue;
      reportAt(
        itemPath,
        `${JSON.stringify(text)} is not a stack listed before this one (allowed: ${earlierStacks.join(', ') || 'none'})`,
      );
    }
    for (const { path: itemPath, text } of textsAt(root, [...path, 'name'])) {
      if (earlierStacks.includes(text)) reportAt(itemPath, `duplicate ${JSON.stringify(text)}`);
      earlierStacks.push(text);
    }
  }
}

const COMPOSE_FIELDS = [
  'edition',
  'released',
  'profiles',
  'data',
  'privateFiles',
  'built',
  'pushTo',
  'imageVolumes',
  'imageChecks',
  'plainFiles',
];

function validateStackFormat(root: Located, reportAt: ReportErrorAt): void {
  for (const path of pathsAt(root, ['spec', 'stacks'])) {
    if (textsAt(root, [...path, 'format']).some(({ text }) => text === 'Compose')) continue;
    for (const field of COMPOSE_FIELDS)
      if (pathsAt(root, [...path, field]).length > 0) reportAt([...path, field], 'requires format: Compose');
  }
}

/** Provider-specific validations. */
const PROVIDER_VALIDATORS: Readonly<Record<ProviderKind, (root: Located, reportAt: ReportErrorAt) => void>> = {
  aws: validateAws,
  cloud: validateCloud,
  hosts: validateHosts,
  local: (root, reportAt) => {
    validateZones(root, 'local', reportAt);
    validateNoOverlap(root, textsAt(root, ['spec', 'local', 'subnet']), reportAt);
  },
  simulated: (root, reportAt) => validateZones(root, 'simulated', reportAt),
};

function validateUniqueNames(root: Located, reportAt: ReportErrorAt): void {
  const names = pathsAt(root, ['spec', 'workers']).flatMap((path) => textsAt(root, [...path, 'name']));
  const zones = [...poolPaths(root), ...PROVIDER_KINDS.map((kind) => ['spec', kind])].map((path) =>
    textsAt(root, [...path, 'zones']),
  );
  for (const items of [names, ...zones]) {
    const firstPaths = new Map<string, Path>();
    for (const { path, text } of items) {
      const first = firstPaths.get(text);
      if (first === undefined) firstPaths.set(text, path);
      else reportAt(path, `duplicate ${JSON.stringify(text)} (first used at ${pathText(first)})`);
    }
  }
}

function validateZones(root: Located, provider: 'local' | 'simulated', reportAt: ReportErrorAt): void {
  const block = ['spec', provider, 'zones'];
  const known = nodeAt(root, block) === null ? DEFAULT_ZONES : textsAt(root, block).map((item) => item.text);
  for (const { path, text } of poolPaths(root).flatMap((pool) => textsAt(root, [...pool, 'zones']))) {
    if (known.includes(text)) continue;
    reportAt(path, `${JSON.stringify(text)} is not a zone in spec.${provider} (allowed: ${known.join(', ')})`);
  }
}

function validateAddressPools(root: Located, reportAt: ReportErrorAt): void {
  const size = nodeAt(root, ['spec', 'swarm', 'subnetSize'])?.value ?? DEFAULT_SUBNET_SIZE;
  const pools = addressPools(root);
  for (const [i, { path, text }] of pools.entries()) {
    const pool = parseNetwork(text);
    if (pool === null) continue;
    if (typeof size === 'number' && pool.prefix > size) {
      reportAt(path, `${text} is smaller than one overlay network, /${size} (allowed: /${size} or a shorter prefix)`);
    }
    for (const earlier of pools.slice(0, i)) {
      const other = parseNetwork(earlier.text);
      if (other !== null && overlap(pool, other)) reportAt(path, `${text} overlaps ${earlier.text}`);
    }
  }
}

function validatePublishedPorts(root: Located, reportAt: ReportErrorAt): void {
  const seen: { path: Path; publish: Publish }[] = [];
  for (const { path, text } of textsAt(root, ['spec', 'local', 'publish'])) {
    const publish = parsePublish(text);
    if (publish === null) continue;
    const other = seen.find((earlier) => collide(earlier.publish, publish));
    if (other !== undefined) {
      reportAt(path, `host port ${publish.hostPort} is already used by ${pathText(other.path)}`);
    }
    seen.push({ path, publish });
  }
}

/** At least one node must accept tasks. */
function validateDrainedManagers(root: Located, reportAt: ReportErrorAt): void {
  const path = ['spec', 'managers', 'availability'];
  if (nodeAt(root, path)?.value !== 'Drain') return;
  const counts = pathsAt(root, ['spec', 'workers']).map((pool) => nodeAt(root, [...pool, 'count'])?.value);
  if (counts.some((count) => count !== 0)) return;
  reportAt(path, '"Drain" leaves no node for tasks (allowed: Active, or a worker pool with a count above 0)');
}

function validateRanges(root: Located, reportAt: ReportErrorAt): void {
  for (const path of pathsAt(root, ['spec', 'workers']).map((pool) => [...pool, 'count'])) {
    const [min, max] = ['min', 'max'].map((key) => nodeAt(root, [...path, key])?.value);
    if (typeof min !== 'number' || typeof max !== 'number' || min <= max) continue;
    reportAt([...path, 'max'], `${max} is less than min (allowed: ${min} or more)`);
  }
}

/** A rollout cannot replace nodes if both `maxSurge` and `maxUnavailable` are 0. */
function validateRolloutLimits(root: Located, reportAt: ReportErrorAt): void {
  const block = ['spec', 'rollout'];
  for (const path of [block, ...pathsAt(root, ['spec', 'workers']).map((pool) => [...pool, 'rollout'])]) {
    const specifiedKeys = ['maxSurge', 'maxUnavailable'].filter((key) => nodeAt(root, [...path, key]) !== null);
    const last = specifiedKeys.at(-1);
    if (last === undefined) continue;
    const effectiveValue = (key: string, defaultValue: number) =>
      (nodeAt(root, [...path, key]) ?? nodeAt(root, [...block, key]))?.value ?? defaultValue;
    const limits = [
      effectiveValue('maxSurge', DEFAULT_MAX_SURGE),
      effectiveValue('maxUnavailable', DEFAULT_MAX_UNAVAILABLE),
    ];
    if (limits.some((value) => value !== 0 && value !== '0%')) continue;
    reportAt([...path, last], 'maxSurge and maxUnavailable are both 0: at least one must be greater than 0');
  }
}
