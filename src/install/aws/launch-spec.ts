import { parse } from 'yaml';
import { badInput } from '../../base/exit.ts';
import { type ControllerOutputs, INSTANCE_USER } from '../../model/aws-controller.ts';
import { METADATA_KEY, TAG_KEY, TAG_VALUE, VALUE_ALLOWED } from '../../model/cluster-spec/aws-tags.ts';
import type { ClusterSpec } from '../../model/cluster-spec/schema.ts';
import { isArm } from '../../model/cluster-spec/warnings.ts';
import { DEFAULT_DOCKER_VERSION } from '../../model/swarm/engine-releases.ts';
import { LOG_ROTATION } from '../../model/swarm/log-rotation.ts';
import { changeText } from '../../spec-files/change-spec.ts';
import type { SpecDraft } from '../../spec-files/new-spec.ts';
import { checkSpec } from '../../spec-files/save-spec.ts';
import { nodesOf } from './estimate.ts';

export const DEFAULT_TABLE = 'skep';

/** What the processor of a cluster's nodes selects. The controller has the same one, so that both use one release. */
const PLATFORMS = {
  x64: { target: 'linux-x64', image: '/aws/service/debian/release/13/latest/amd64', controllerType: 't3.small' },
  arm64: { target: 'linux-arm64', image: '/aws/service/debian/release/13/latest/arm64', controllerType: 't4g.small' },
} as const;
export type Platform = (typeof PLATFORMS)[keyof typeof PLATFORMS];

export function platformOf(spec: ClusterSpec): Platform {
  const [first, ...others] = nodesOf(spec).map(({ type }) => isArm(type));
  if (others.some((each) => each !== first))
    throw badInput('The instance types mix Arm and x86 processors, but all nodes of a cluster use the same image.');
  return PLATFORMS[first ? 'arm64' : 'x64'];
}

/** Whether skep itself provides `spec.aws`. */
export function isDraftForAws(text: string): boolean {
  const { provider, aws } = specIn(text);
  return provider === 'aws' && aws === undefined;
}

/** Checks the values of `--tag`, which are in no file that an error could point to. */
export function assertValidTags(tags: Readonly<Record<string, string>>): void {
  for (const [key, value] of Object.entries(tags)) {
    if (!TAG_KEY.test(key) || !METADATA_KEY.test(key))
      throw badInput(
        `--tag: "${key}" is not a valid key (allowed: 1 to 127 ASCII letters, digits and _.:=+@-, not beginning with aws: or skep:)`,
      );
    if (!TAG_VALUE.test(value)) throw badInput(`--tag: the value of ${key} is not valid (allowed: ${VALUE_ALLOWED})`);
  }
}

/** Whether a draft has only some AWS settings, as if skep would add the rest. */
export function lacksAgent(text: string): boolean {
  const { provider, aws } = specIn(text);
  return provider === 'aws' && !aws?.agent && !aws?.template;
}

/** Whether the operator chose the Docker version, as opposed to skep's default. */
export const namesEngineVersion = (text: string): boolean => Boolean(specIn(text).engine?.version);

export const namesMoveData = (text: string): boolean => specIn(text).rollout?.moveData !== undefined;

const specIn = (
  text: string,
): {
  provider?: unknown;
  aws?: { agent?: unknown; template?: unknown };
  engine?: { version?: unknown; config?: object };
  rollout?: { moveData?: unknown };
} => parse(text, { logLevel: 'error' })?.spec ?? {};

type Outputs = Pick<ControllerOutputs, 'TableName' | 'VpcId' | 'SubnetIds' | 'NodeSecurityGroup' | 'KeyName'>;
type Agent = { readonly source: string; readonly sha256: string };

/** A draft without `spec.aws`, and the fields of `spec.aws` that the command's flags set. */
export interface AwsDraft extends SpecDraft {
  readonly aws?: {
    readonly tags?: Readonly<Record<string, string>>;
    readonly balancer?: { readonly follow: true; readonly crossZone: true };
  };
}

interface Provided {
  readonly region: string;
  readonly accountId: string | null;
  readonly image: string;
  readonly outputs: Outputs;
  readonly agent: Agent;
}

/** Adds what the controller's stack provides. */
export function completeDraft(
  { name, text, aws: fromFlags }: AwsDraft,
  { region, accountId, image, outputs, agent }: Provided,
): string {
  const { TableName, VpcId, SubnetIds, NodeSecurityGroup, KeyName } = outputs;
  const aws = {
    region,
    ...(accountId && { accountId }),
    templateVersion: 2,
    ...(TableName !== DEFAULT_TABLE && { tableName: TableName }),
    image: { ssm: image },
    keyName: KeyName,
    access: { ssh: { user: INSTANCE_USER } },
    network: { vpcId: VpcId, subnetIds: SubnetIds.split(','), securityGroupIds: [NodeSecurityGroup] },
    agent,
    ...fromFlags,
  };
  const hasLogSettings = ['log-driver', 'log-opts'].some((key) => key in Object(specIn(text).engine?.config));
  return changeText(text, name, [
    ...(namesEngineVersion(text) ? [] : [{ path: 'spec.engine.version', value: DEFAULT_DOCKER_VERSION }]),
    ...(hasLogSettings ? [] : [{ path: 'spec.engine.config.log-opts', value: LOG_ROTATION }]),
    ...(namesMoveData(text) ? [] : [{ path: 'spec.rollout.moveData', value: true }]),
    { path: 'spec.controller.runsOn', value: 'Instance' },
    { path: 'spec.aws', value: aws },
  ]).text;
}

/** Validates a draft before anything is created, with placeholders for what does not exist yet. */
export function previewDraft(draft: AwsDraft, region: string): string {
  const [VpcId, SubnetIds, NodeSecurityGroup] = ['vpc-00000000', 'subnet-00000000', 'sg-00000000'] as const;
  const outputs = { TableName: DEFAULT_TABLE, VpcId, SubnetIds, NodeSecurityGroup, KeyName: 'key' };
  const agent = { source: 'https://example.com/skep.tgz', sha256: 'f'.repeat(64) };
  const text = completeDraft(draft, { region, accountId: null, image: PLATFORMS.x64.image, outputs, agent });
  checkSpec(draft.shown, text, draft.name);
  return text;
}
