import { CREATED_ZONE_COUNT, DEFAULT_CIDR, MAX_INGRESS, machinesPerZone } from './aws-network.ts';
import { bytesOf, MAX_PARAMETER_BYTES, USER_DATA_BUDGET_BYTES } from './aws-schema.ts';
import { validateBalancer } from './cross-field-aws-balancer.ts';
import { validateTags } from './cross-field-aws-tags.ts';
import { validateTemplateFields } from './cross-field-aws-template.ts';
import { type Path, partAt } from './document-path.ts';
import type { Located } from './locate.ts';
import { validateNoOverlap } from './overlaps.ts';
import { type Item, pathsAt, poolPaths, type ReportErrorAt, textsAt } from './raw-document.ts';
import { DEFAULT_DATA_PATH_PORT } from './schema.ts';

const BLOCK: Path = ['spec', 'aws'];
/** The most bytes that the CloudWatch Logs settings add to daemon.json. */
const LOGS_BYTES = 200;
const NETWORK: Path = [...BLOCK, 'network'];
const BACKUPS: Path = ['spec', 'backups'];
const POLICIES: Path = [...BLOCK, 'nodePolicies'];

export function validateAws(root: Located, complainAt: ReportErrorAt): void {
  if (partAt(root, BLOCK) === null) complainAt(['spec', 'provider'], 'aws requires spec.aws');
  const [externalId] = textsAt(root, [...BLOCK, 'externalId']);
  if (externalId && textsAt(root, [...BLOCK, 'roleArn']).length === 0) complainAt(externalId.path, 'requires roleArn');
  if (partAt(root, BACKUPS) !== null && partAt(root, [...BLOCK, 'access', 'ssh']) === null)
    complainAt(BACKUPS, 'requires spec.aws.access.ssh, because skep runs backups on the instances over SSH');
  validateTags(root, complainAt);
  validateTemplateFields(root, complainAt);
  if (partAt(root, [...BLOCK, 'template']) !== null) return; // the template defines everything else
  if (textsAt(root, POLICIES).length > 0 && partAt(root, [...BLOCK, 'templateVersion'])?.value !== 2)
    complainAt(POLICIES, 'requires templateVersion: 2');
  validateImage(root, complainAt);
  validateVpc(root, complainAt);
  validateRegionZones(root, complainAt);
  validateSubnetCapacity(root, complainAt);
  validateIngress(root, complainAt);
  validateBalancer(root, complainAt);
  validateEngineConfig(root, complainAt);
  validateUserDataSize(root, complainAt);
}

function validateImage(root: Located, complainAt: ReportErrorAt): void {
  const path: Path = [...BLOCK, 'image'];
  const given = ['id', 'ssm'].filter((key) => textsAt(root, [...path, key]).length > 0);
  if (partAt(root, path) !== null && given.length !== 1)
    complainAt(path, `has ${given.length === 0 ? 'neither id nor ssm' : 'both id and ssm'} (exactly one is required)`);
}

/** The cluster gets its own VPC, or uses an existing one with its subnets. */
function validateVpc(root: Located, complainAt: ReportErrorAt): void {
  const [vpc] = textsAt(root, [...NETWORK, 'vpcId']);
  const cidr: Path = [...NETWORK, 'cidr'];
  const subnets = textsAt(root, [...NETWORK, 'subnetIds']);
  if (vpc === undefined) {
    for (const key of ['subnetIds', 'securityGroupIds'])
      if (textsAt(root, [...NETWORK, key]).length > 0) complainAt([...NETWORK, key], 'requires vpcId');
    const own: Item = textsAt(root, cidr)[0] ?? { path: BLOCK, text: DEFAULT_CIDR };
    validateNoOverlap(root, [own], complainAt);
    return;
  }
  if (subnets.length === 0) complainAt(vpc.path, 'requires subnetIds of that VPC');
  if (partAt(root, cidr) !== null)
    complainAt(cidr, 'applies only to a VPC that skep creates, and cannot be combined with vpcId');
}

/** A pool's zones must be in the region. With existing subnets, the spec does not say which zones they are in. */
function validateRegionZones(root: Located, complainAt: ReportErrorAt): void {
  const region = textsAt(root, [...BLOCK, 'region'])[0]?.text;
  const isGiven = textsAt(root, [...NETWORK, 'vpcId']).length > 0;
  for (const { path, text } of poolPaths(root).flatMap((pool) => textsAt(root, [...pool, 'zones']))) {
    if (isGiven) complainAt(path, 'cannot be set with vpcId, which spreads a pool across all subnetIds');
    else if (region !== undefined && !text.startsWith(region))
      complainAt(path, `${JSON.stringify(text)} is not a zone in ${region} (example: ${region}a)`);
  }
}

/** Pools share the addresses of their zones. */
function validateSubnetCapacity(root: Located, complainAt: ReportErrorAt): void {
  if (textsAt(root, [...NETWORK, 'vpcId']).length > 0) return;
  const [cidr] = textsAt(root, [...NETWORK, 'cidr']);
  const pools = poolPaths(root)
    .map((path) => ({
      path: [...path, 'count'],
      count: Number((partAt(root, [...path, 'count', 'max']) ?? partAt(root, [...path, 'count']))?.value) || 0,
      zones: textsAt(root, [...path, 'zones']).map(({ text }) => text),
    }))
    .sort((a, b) => b.count - a.count);
  const shared = pools.map(({ path, zones }) => {
    const isWithin = (others: readonly string[]) => others.length > 0 && others.every((zone) => zones.includes(zone));
    const sharing = pools.filter((pool) => zones.length === 0 || isWithin(pool.zones));
    const count = sharing.reduce((sum, pool) => sum + pool.count, 0);
    return {
      path,
      count,
      room: machinesPerZone(cidr?.text) * Math.min(zones.length || CREATED_ZONE_COUNT, CREATED_ZONE_COUNT),
    };
  });
  const full = shared.find(({ count, room }) => count > room);
  if (full)
    complainAt(
      full.path,
      `the pool's zones have too few IP addresses for ${full.count} machines (allowed: ${full.room}, or a larger network.cidr)`,
    );
}

function validateIngress(root: Located, complainAt: ReportErrorAt): void {
  const allow: Path = [...NETWORK, 'allow'];
  const rules = pathsAt(root, allow);
  const dataPathPort = partAt(root, ['spec', 'swarm', 'dataPathPort'])?.value ?? DEFAULT_DATA_PATH_PORT;
  for (const rule of rules) {
    const [port, protocol] = ['port', 'protocol'].map((key) => partAt(root, [...rule, key])?.value);
    const own = port === 2377 || port === 7946 || (port === dataPathPort && protocol === 'udp');
    // Anyone who reaches these ports can join the swarm or inject packets into its overlay networks.
    if (own) complainAt([...rule, 'port'], `port ${port} is reserved for swarm traffic`);
  }
  const count = [...rules.map((rule): Path => [...rule, 'from']), [...BLOCK, 'access', 'ssh', 'from']].reduce(
    (sum, path) => sum + textsAt(root, path).length,
    0,
  );
  if (count > MAX_INGRESS)
    complainAt(NETWORK, `${count} ingress rules (allowed: ${MAX_INGRESS}, including those of access.ssh)`);
}

/** Machines get daemon.json as a parameter of their stack. */
function validateEngineConfig(root: Located, complainAt: ReportErrorAt): void {
  const path: Path = ['spec', 'engine', 'config'];
  const config = partAt(root, path);
  if (config === null) return;
  const length = JSON.stringify(config.value)?.length ?? 0;
  if (length > MAX_PARAMETER_BYTES - LOGS_BYTES)
    complainAt(path, `${length} characters (allowed on aws: ${MAX_PARAMETER_BYTES - LOGS_BYTES})`);
  if (partAt(root, [...BLOCK, 'enableCloudWatchLogs'])?.value !== true) return;
  for (const key of ['log-driver', 'log-opts'])
    if (partAt(root, [...path, key]) !== null)
      complainAt([...path, key], 'conflicts with spec.aws.enableCloudWatchLogs: set only one of them');
}

/** All these values share the user data limit. Everything except the agent's URL is Base64-encoded. */
function validateUserDataSize(root: Located, complainAt: ReportErrorAt): void {
  const source: Path = [...BLOCK, 'agent', 'source'];
  const text = (path: Path): string => textsAt(root, path)[0]?.text ?? '';
  const config = JSON.stringify(partAt(root, ['spec', 'engine', 'config'])?.value ?? {});
  const scripts = ['before', 'after'].map((key) => bytesOf(text([...BLOCK, 'userData', key])));
  const inBase64 = [bytesOf(config) + LOGS_BYTES, ...scripts].map((bytes) => 4 * Math.ceil(bytes / 3));
  const room = inBase64.reduce((left, length) => left - length, USER_DATA_BUDGET_BYTES);
  if (text(source).length > room)
    complainAt(source, `${text(source).length} characters (allowed with this userData and engine.config: ${room})`);
}
