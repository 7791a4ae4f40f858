import { isMap, isScalar, parseDocument } from 'yaml';
import { CliError } from '../../base/exit.ts';
import { controllerStack } from '../../model/aws-controller.ts';
import { SKEP } from '../../model/commands.ts';
import type { AwsImport, AwsStack } from '../../providers/aws-account.ts';
import type { Launcher } from './launcher.ts';
import { deleteSettled, settle, stackError, templateOf, updateStack } from './stacks.ts';

/**
 * Rebuilds a controller's stack that was deleted under a running cluster. CloudFormation cannot update a stack whose deletion
 * has failed, so skep finishes the deletion while retaining what remains, imports that into a new stack, and updates the new
 * stack to the full template. Every step can be repeated after an interruption.
 */

type Values = Readonly<Record<string, string>>;

export interface Remains {
  /** The stack whose deletion has failed, or has completed without these resources. */
  readonly stack: AwsStack;
  /** Physical IDs, by logical ID. */
  readonly resources: Values;
}

/** The primary identifier of each type that is imported. The instance and its role are created again instead. */
const IDENTIFIERS: Readonly<Record<string, (id: string, all: Values) => Values>> = {
  'AWS::EC2::VPC': (VpcId) => ({ VpcId }),
  'AWS::EC2::InternetGateway': (InternetGatewayId) => ({ InternetGatewayId }),
  'AWS::EC2::VPCGatewayAttachment': (_, { Vpc = '' }) => ({ AttachmentType: 'IGW', VpcId: Vpc }),
  'AWS::EC2::RouteTable': (RouteTableId) => ({ RouteTableId }),
  'AWS::EC2::Route': (_, { Routes = '' }) => ({ RouteTableId: Routes, CidrBlock: '0.0.0.0/0' }),
  'AWS::EC2::Subnet': (SubnetId) => ({ SubnetId }),
  'AWS::EC2::SubnetRouteTableAssociation': (Id) => ({ Id }),
  'AWS::EC2::VPCEndpoint': (Id) => ({ Id }),
  'AWS::EC2::InstanceConnectEndpoint': (Id) => ({ Id }),
  'AWS::EC2::SecurityGroup': (Id) => ({ Id }),
  'AWS::EC2::KeyPair': (KeyName) => ({ KeyName }),
  'AWS::S3::Bucket': (BucketName) => ({ BucketName }),
  'AWS::S3::BucketPolicy': (_, { Bucket = '' }) => ({ Bucket }),
};

const SUBNETS = ['SubnetA', 'SubnetB', 'SubnetC'];
/** The cluster's spec and stacks contain the IDs of these, so new ones would not do. */
const REQUIRED = ['Vpc', ...SUBNETS, 'NodeSecurityGroup', 'Bucket'];

/** Whether the controller's stack is missing, is being deleted, or is what an interrupted or failed import has left. */
export const isLost = (stack: AwsStack | null): boolean =>
  stack === null || /^(DELETE_|REVIEW_|IMPORT_ROLLBACK_)/.test(stack.status);

/** Finds what remains of the stack with this VPC. Rejects if that is too little. Changes nothing. */
export async function findRemains(vpc: string, launcher: Launcher): Promise<Remains> {
  const { account, cluster } = launcher;
  const name = controllerStack(cluster);
  const current = await settle(name, launcher);
  let lost: readonly string[] = ['Vpc'];
  for (const stack of current?.status === 'DELETE_FAILED' ? [current] : await account.deletedStacks(name)) {
    const resources = await account.resourcesOf(stack);
    if (resources.Vpc !== vpc) continue;
    lost = REQUIRED.filter((id) => !resources[id]);
    if (lost.length === 0) return { stack, resources };
    break;
  }
  throw new CliError(
    `The stack ${name} cannot be rebuilt, because CloudFormation no longer has its ${lost.join(', ')}. Any nodes of ${cluster} still run, and are billed, but nothing manages them. Create another cluster and restore the backups there. Then delete this one: ${SKEP.rm(cluster)}`,
  );
}

/** For the prompt. */
export const describeRebuild = ({ stack, resources }: Remains): readonly string[] => [
  `create the stack ${stack.name} again, and import the VPC, the bucket and the other resources that remain of the deleted one${Object.keys(stack.tags).length > 0 ? '. The new stack has no tags' : ''}`,
  ...(resources.KeyPair
    ? []
    : [
        'create a new SSH key, because the old one was deleted. Deployments, backups and moves fail on the running nodes until you replace them, for example by adding a comment to spec.aws.userData.before',
      ]),
];

/** The controller's template with only the remaining resources. An import may neither create a resource nor add an output. */
function importTemplateOf(resources: Values): { readonly template: string; readonly imports: readonly AwsImport[] } {
  // The document keeps CloudFormation's tags, and every property as it is written, so that the next update changes none.
  const document = parseDocument(templateOf('controller'), { logLevel: 'silent' });
  const declared = document.get('Resources');
  const imports: AwsImport[] = [];
  for (const { key, value } of isMap(declared) ? [...declared.items] : []) {
    if (!isScalar(key) || !isMap(value)) continue;
    const name = String(key.value);
    const type = String(value.get('Type'));
    const id = resources[name];
    const identifier = id && IDENTIFIERS[type]?.(id, resources);
    if (identifier) imports.push({ name, type, identifier });
    else document.deleteIn(['Resources', name]);
    value.delete('DependsOn');
    value.set('DeletionPolicy', 'Retain');
  }
  document.delete('Outputs');
  return { template: document.toString({ lineWidth: 0 }), imports };
}

/** @param parameters those of a new stack. The zones and the instance type stay as they were */
export async function importRemains({ stack, resources }: Remains, parameters: Values, launcher: Launcher) {
  const { name } = stack;
  const { template, imports } = importTemplateOf(resources);
  const current = await settle(name, launcher);
  if (!isLost(current)) return;
  const { InstanceType } = stack.parameters;
  // A stack from before the parameter Zones has none, and other zones in the template would replace the subnets.
  const subnets = SUBNETS.map((id) => resources[id] ?? '');
  const Zones = stack.parameters.Zones || (await launcher.account.limits.zonesOfSubnets(subnets)).join(',');
  const retained = current?.id === stack.id ? imports.map((each) => each.name) : undefined;
  if (current) await deleteSettled(current, launcher, retained);
  await launcher.account.importStack(
    name,
    template,
    { ...parameters, Zones, ...(InstanceType && { InstanceType }) },
    imports,
  );
  const imported = await settle(name, launcher, {
    isStale: (now) => now === null || /^(DELETE|REVIEW)_/.test(now.status),
  });
  if (isLost(imported)) throw await stackError(name, 'created from its remaining resources', launcher);
}

/** Whether the stack has its imported resources only. */
export const isOnlyImported = ({ status, outputs, parameters }: AwsStack): boolean =>
  outputs === null && !parameters.Release && /^(IMPORT|UPDATE_ROLLBACK)_COMPLETE$/.test(status);

/** Creates the resources that were deleted, and the outputs. */
export async function completeImport(stack: AwsStack, launcher: Launcher): Promise<AwsStack> {
  await launcher.account.protectStack(stack);
  const updated = await updateStack(stack, { template: templateOf('controller'), parameters: {} }, launcher);
  if (updated?.status !== 'UPDATE_COMPLETE') throw await stackError(stack.name, 'updated', launcher);
  return updated;
}

/** The physical IDs of the resources that the last deletion of the controller's stack has retained. Empty if AWS does not tell. */
export async function retainedResources({ account, cluster }: Launcher): Promise<readonly string[]> {
  try {
    const [latest] = await account.deletedStacks(controllerStack(cluster));
    return latest ? Object.values(await account.resourcesOf(latest)) : [];
  } catch (error) {
    if (error instanceof CliError) return [];
    throw error;
  }
}
