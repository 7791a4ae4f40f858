import { bucketInUrl } from '../aws-controller.ts';
import { requiredKeysText } from './allowed.ts';
import { CREATED_ZONE_COUNT, DEFAULT_CIDR, isSwarmPort, MAX_INGRESS, machinesPerZone } from './aws-network.ts';
import { bytesOf, MAX_PARAMETER_BYTES, USER_DATA_BUDGET_BYTES } from './aws-schema.ts';
import { validateBalancer } from './cross-field-aws-balancer.ts';
import { validateTags } from './cross-field-aws-tags.ts';
import { hasCustomTemplate, KEYS_OF_BUNDLED_TEMPLATES, validateTemplateFields } from './cross-field-aws-template.ts';
import { nodeAt, type Path } from './document-path.ts';
import type { Located } from './locate.ts';
import { validateNoOverlap } from './overlaps.ts';
import { type DocumentItem, pathsAt, poolPaths, type ReportErrorAt, textsAt } from './raw-document.ts';
import { DEFAULT_DATA_PATH_PORT } from './schema.ts';

const BLOCK: Path = ['spec', 'aws'];
/** The most bytes that the CloudWatch Logs settings add to daemon.json. */
const LOGS_BYTES = 200;
const NETWORK: Path = [...BLOCK, 'network'];
const BACKUPS: Path = ['spec', 'backups'];
const POLICIES: Path = [...BLOCK, 'nodePolicies'];

export function validateAws(root: Located, reportAt: ReportErrorAt): void {
  if (nodeAt(root, BLOCK) === null)
    reportAt(['spec', 'provider'], `aws requires spec.aws (${requiredKeysText(BLOCK, KEYS_OF_BUNDLED_TEMPLATES)})`);
  const [externalId] = textsAt(root, [...BLOCK, 'externalId']);
  if (externalId && textsAt(root, [...BLOCK, 'roleArn']).length === 0) reportAt(externalId.path, 'requires roleArn');
  if (nodeAt(root, BACKUPS) !== null && nodeAt(root, [...BLOCK, 'access', 'ssh']) === null)
    reportAt(BACKUPS, 'requires spec.aws.access.ssh, because skep runs backups on the instances over SSH');
  const [accountId] = textsAt(root, [...BLOCK, 'accountId']);
  const [role] = textsAt(root, [...BLOCK, 'roleArn']);
  if (accountId && role && !role.text.includes(`::${accountId.text}:`))
    reportAt(role.path, `is not a role of the account ${accountId.text} (accountId)`);
  validateControllerInstance(root, reportAt);
  validateTags(root, reportAt);
  validateTemplateFields(root, reportAt);
  if (hasCustomTemplate(root)) return; // the template defines everything else
  if (textsAt(root, POLICIES).length > 0 && nodeAt(root, [...BLOCK, 'templateVersion'])?.value !== 2)
    reportAt(POLICIES, 'requires templateVersion: 2');
  validateImage(root, reportAt);
  validateVpc(root, reportAt);
  validateRegionZones(root, reportAt);
  validateSubnetCapacity(root, reportAt);
  validateIngress(root, reportAt);
  validateBalancer(root, reportAt);
  validateEngineConfig(root, reportAt);
  validateUserDataSize(root, reportAt);
}

function validateControllerInstance(root: Located, reportAt: ReportErrorAt): void {
  if (nodeAt(root, ['spec', 'controller', 'runsOn'])?.value !== 'Instance') return;
  for (const key of ['roleArn', 'template'])
    if ((nodeAt(root, [...BLOCK, key])?.value ?? null) !== null)
      reportAt([...BLOCK, key], 'cannot be combined with spec.controller.runsOn: Instance');
  const bucket = bucketInUrl(textsAt(root, [...BLOCK, 'agent', 'source'])[0]?.text ?? '');
  const [repository] = textsAt(root, [...BACKUPS, 'to']);
  const isInBucket = repository?.text.split(/[/:]/).some((part) => part === bucket || part.startsWith(`${bucket}.s3`));
  if (repository && isInBucket)
    reportAt(repository.path, "is in the controller's bucket, which is deleted with the cluster: use another bucket");
}

function validateImage(root: Located, reportAt: ReportErrorAt): void {
  const path: Path = [...BLOCK, 'image'];
  const specified = ['id', 'ssm'].filter((key) => textsAt(root, [...path, key]).length > 0);
  if (nodeAt(root, path) !== null && specified.length !== 1)
    reportAt(
      path,
      `has ${specified.length === 0 ? 'neither id nor ssm' : 'both id and ssm'} (exactly one is required)`,
    );
}

/** The cluster gets its own VPC, or uses an existing one with its subnets. */
function validateVpc(root: Located, reportAt: ReportErrorAt): void {
  const [vpc] = textsAt(root, [...NETWORK, 'vpcId']);
  const cidr: Path = [...NETWORK, 'cidr'];
  const subnets = textsAt(root, [...NETWORK, 'subnetIds']);
  if (vpc === undefined) {
    for (const key of ['subnetIds', 'securityGroupIds'])
      if (textsAt(root, [...NETWORK, key]).length > 0) reportAt([...NETWORK, key], 'requires vpcId');
    const vpcCidr: DocumentItem = textsAt(root, cidr)[0] ?? { path: BLOCK, text: DEFAULT_CIDR };
    validateNoOverlap(root, [vpcCidr], reportAt);
    return;
  }
  if (subnets.length === 0) reportAt(vpc.path, 'requires subnetIds of that VPC');
  if (nodeAt(root, cidr) !== null)
    reportAt(cidr, 'applies only to a VPC that skep creates, and cannot be combined with vpcId');
}

/** A pool's zones must be in the region. With existing subnets, the spec does not say which zones they are in. */
function validateRegionZones(root: Located, reportAt: ReportErrorAt): void {
  const region = textsAt(root, [...BLOCK, 'region'])[0]?.text;
  const usesExistingVpc = textsAt(root, [...NETWORK, 'vpcId']).length > 0;
  for (const { path, text } of poolPaths(root).flatMap((pool) => textsAt(root, [...pool, 'zones']))) {
    if (usesExistingVpc) reportAt(path, 'cannot be set with vpcId, which spreads a pool across all subnetIds');
    else if (region !== undefined && !text.startsWith(region))
      reportAt(path, `${JSON.stringify(text)} is not a zone in ${region} (example: ${region}a)`);
  }
}

/** Pools share the addresses of their zones. */
function validateSubnetCapacity(root: Located, reportAt: ReportErrorAt): void {
  if (textsAt(root, [...NETWORK, 'vpcId']).length > 0) return;
  const [cidr] = textsAt(root, [...NETWORK, 'cidr']);
  const pools = poolPaths(root)
    .map((path) => ({
      path: [...path, 'count'],
      count: Number((nodeAt(root, [...path, 'count', 'max']) ?? nodeAt(root, [...path, 'count']))?.value) || 0,
      zones: textsAt(root, [...path, 'zones']).map(({ text }) => text),
    }))
    .sort((a, b) => b.count - a.count);
  const usage = pools.map(({ path, zones }) => {
    const isWithin = (others: readonly string[]) => others.length > 0 && others.every((zone) => zones.includes(zone));
    const sharing = pools.filter((pool) => zones.length === 0 || isWithin(pool.zones));
    const count = sharing.reduce((sum, pool) => sum + pool.count, 0);
    return {
      path,
      count,
      capacity: machinesPerZone(cidr?.text) * Math.min(zones.length || CREATED_ZONE_COUNT, CREATED_ZONE_COUNT),
    };
  });
  const exhausted = usage.find(({ count, capacity }) => count > capacity);
  if (exhausted)
    reportAt(
      exhausted.path,
      `the pool's zones have too few IP addresses for ${exhausted.count} machines (allowed: ${exhausted.capacity}, or a larger network.cidr)`,
    );
}

function validateIngress(root: Located, reportAt: ReportErrorAt): void {
  const allow: Path = [...NETWORK, 'allow'];
  const rules = pathsAt(root, allow);
  const dataPathPort = nodeAt(root, ['spec', 'swarm', 'dataPathPort'])?.value ?? DEFAULT_DATA_PATH_PORT;
  for (const rule of rules) {
    const [port, protocol] = ['port', 'protocol'].map((key) => nodeAt(root, [...rule, key])?.value);
    if (isSwarmPort(port, protocol, dataPathPort))
      reportAt([...rule, 'port'], `port ${port} is reserved for swarm traffic`);
  }
  const count = [...rules.map((rule): Path => [...rule, 'from']), [...BLOCK, 'access', 'ssh', 'from']].reduce(
    (sum, path) => sum + textsAt(root, path).length,
    0,
  );
  if (count > MAX_INGRESS)
    reportAt(NETWORK, `${count} ingress rules (allowed: ${MAX_INGRESS}, including those of access.ssh)`);
}

/** Machines get daemon.json as a parameter of their stack. */
function validateEngineConfig(root: Located, reportAt: ReportErrorAt): void {
  const path: Path = ['spec', 'engine', 'config'];
  const config = nodeAt(root, path);
  if (config === null) return;
  const length = JSON.stringify(config.value)?.length ?? 0;
  if (length > MAX_PARAMETER_BYTES - LOGS_BYTES)
    reportAt(path, `${length} characters (allowed on aws: ${MAX_PARAMETER_BYTES - LOGS_BYTES})`);
  if (nodeAt(root, [...BLOCK, 'enableCloudWatchLogs'])?.value !== true) return;
  for (const key of ['log-driver', 'log-opts'])
    if (nodeAt(root, [...path, key]) !== null)
      reportAt([...path, key], 'conflicts with spec.aws.enableCloudWatchLogs: set only one of them');
}

/** All these values share the user data limit. Everything except the agent's URL is Base64-encoded. */
function validateUserDataSize(root: Located, reportAt: ReportErrorAt): void {
  const source: Path = [...BLOCK, 'agent', 'source'];
  const text = (path: Path): string => textsAt(root, path)[0]?.text ?? '';
  const config = JSON.stringify(nodeAt(root, ['spec', 'engine', 'config'])?.value ?? {});
  const scripts = ['before', 'after'].map((key) => bytesOf(text([...BLOCK, 'userData', key])));
  const inBase64 = [bytesOf(config) + LOGS_BYTES, ...scripts].map((bytes) => 4 * Math.ceil(bytes / 3));
  const maxLength = inBase64.reduce((remaining, length) => remaining - length, USER_DATA_BUDGET_BYTES);
  if (text(source).length > maxLength)
    reportAt(source, `${text(source).length} characters (allowed with this userData and engine.config: ${maxLength})`);
}
