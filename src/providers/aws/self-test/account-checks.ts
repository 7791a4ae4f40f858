import { type AutoScalingClient, DescribeLifecycleHooksCommand } from '@aws-sdk/client-auto-scaling';
import {
  type CloudFormationClient,
  DescribeStackEventsCommand,
  DescribeStackResourcesCommand,
} from '@aws-sdk/client-cloudformation';
import { z } from 'zod';
import { describeError } from '../../../base/events.ts';
import { bucketInUrl, controllerStack, runsOnInstance } from '../../../model/aws-controller.ts';
import { SKEP } from '../../../model/commands.ts';
import {
  type CheckResult,
  failed,
  notChecked,
  passed,
  type Verdict,
  wronglyAllowed,
} from '../../../model/self-test.ts';
import type { ClusterRef } from '../../refs.ts';
import { processDifferences } from '../autoscaling/processes.ts';
import { currentOutputsOf } from '../cloudformation/stack-status.ts';
import { balancerStack, baseStack, poolOf } from '../names.ts';
import type { Sweep } from '../sweeps.ts';
import { TERMINATION_HOOK } from '../termination-hook.ts';
import { headObject, isDenied } from './requests.ts';

export interface AccountCheckOptions {
  readonly cloudformation: Pick<CloudFormationClient, 'send'>;
  readonly autoscaling: Pick<AutoScalingClient, 'send'>;
  /** Runs the AWS CLI and returns its JSON output. skep has no client of its own for EC2 and IAM. */
  awsCli(args: readonly string[]): Promise<unknown>;
  /** The value of `AWS_ENDPOINT_URL`. */
  readonly endpoint: string | undefined;
}

const volumesSchema = z.object({
  Volumes: z.array(
    z.object({
      Encrypted: z.boolean(),
      Attachments: z.array(z.object({ InstanceId: z.string(), DeleteOnTermination: z.boolean() })),
    }),
  ),
});
const roleSchema = z.object({ Role: z.object({ PermissionsBoundary: z.object({}).optional() }) });

const verdictOf = (faults: readonly string[], detail: string): Verdict =>
  faults.length > 0 ? failed(faults.join('; ')) : passed(detail);

/** The checks of the self-test that need only the operator's credentials. Changes nothing. */
export function checkAccount(
  { cluster, spec }: ClusterRef,
  sweep: Sweep,
  { cloudformation, autoscaling, awsCli, endpoint }: AccountCheckOptions,
  abortSignal: AbortSignal,
): Promise<readonly CheckResult[]> {
  const names = [baseStack(cluster), balancerStack(cluster), controllerStack(cluster)];
  const stacks = [...sweep.stacks.keys()].filter((name) => names.includes(name) || poolOf(cluster, name) !== null);
  const groups = [...sweep.groups.values()].filter(({ name }) => poolOf(cluster, name) !== null);
  const instances = groups.flatMap((group) =>
    group.instances.flatMap(({ id, isInService, isHealthy }) => (isInService && isHealthy ? id : [])),
  );
  const noGroup = notChecked("the cluster has no group from skep's templates");

  const checks = {
    async 'stack-permissions'() {
      if (stacks.length === 0) return notChecked('the cluster has no stack');
      const denials = new Set<string>();
      for (const StackName of stacks) {
        const { StackEvents = [] } = await cloudformation.send(new DescribeStackEventsCommand({ StackName }), {
          abortSignal,
        });
        for (const { ResourceStatusReason = '' } of StackEvents)
          for (const denial of ResourceStatusReason.match(/not authorized to perform(: [\w:-]+)?/g) ?? [])
            denials.add(`${StackName}: ${denial}`);
      }
      return verdictOf([...denials], `no denial in the latest events of ${stacks.length} stacks`);
    },
    async 'termination-hook'() {
      const faults = [...sweep.stacks]
        .filter(([name, stack]) => poolOf(cluster, name) !== null && !sweep.groups.has(name) && currentOutputsOf(stack))
        .map(([name]) => `${name} has no Auto Scaling group`);
      for (const { name } of groups) {
        const command = new DescribeLifecycleHooksCommand({ AutoScalingGroupName: name });
        const { LifecycleHooks = [] } = await autoscaling.send(command, { abortSignal });
        const hook = LifecycleHooks.find(({ LifecycleHookName }) => LifecycleHookName === TERMINATION_HOOK);
        if (hook?.LifecycleTransition !== 'autoscaling:EC2_INSTANCE_TERMINATING')
          faults.push(`${name} has no termination hook ${TERMINATION_HOOK}`);
      }
      return groups.length + faults.length === 0 ? noGroup : verdictOf(faults, '');
    },
    'suspended-processes': async () =>
      groups.length === 0 ? noGroup : verdictOf(groups.flatMap(processDifferences), ''),
    async 'encrypted-volumes'() {
      if (instances.length === 0) return notChecked("the cluster has no instance from skep's templates");
      const filter = `Name=attachment.instance-id,Values=${instances.join(',')}`;
      const { Volumes } = volumesSchema.parse(await awsCli(['ec2', 'describe-volumes', '--filters', filter]));
      const faults = instances.flatMap((id) => {
        const [volume, ...others] = Volumes.filter(({ Attachments }) =>
          Attachments.some(({ InstanceId }) => InstanceId === id),
        );
        if (!volume || others.length > 0) return `${id} has ${volume ? others.length + 1 : 0} volumes`;
        if (!volume.Encrypted) return `the volume of ${id} is not encrypted`;
        return volume.Attachments.every((each) => each.DeleteOnTermination) ? [] : `the volume of ${id} outlives it`;
      });
      return verdictOf(faults, '');
    },
    async 'permissions-boundary'() {
      const command = new DescribeStackResourcesCommand({ StackName: baseStack(cluster) });
      const { StackResources = [] } = await cloudformation.send(command, { abortSignal });
      const roles = StackResources.flatMap((each) =>
        each.ResourceType === 'AWS::IAM::Role' ? (each.PhysicalResourceId ?? []) : [],
      );
      const faults: string[] = [];
      for (const role of roles)
        if (!roleSchema.parse(await awsCli(['iam', 'get-role', '--role-name', role])).Role.PermissionsBoundary)
          faults.push(`the role ${role} has none`);
      return roles.length === 0 ? notChecked('the base stack has no role') : verdictOf(faults, '');
    },
    async 'private-release'() {
      const { region = '', agent } = spec.spec.aws ?? {};
      const bucket = runsOnInstance(spec) ? bucketInUrl(agent?.source ?? '') : null;
      if (!agent || bucket === null) return notChecked("spec.aws.agent.source is not in the controller's bucket");
      const object = { region, bucket, key: new URL(agent.source).pathname.slice(1) };
      const isMissing = await headObject(object, abortSignal).then(
        () => false,
        (error: { readonly $metadata?: { readonly httpStatusCode?: number } }) =>
          error.$metadata?.httpStatusCode === 404,
      );
      if (isMissing)
        return failed(`the bucket has no ${object.key}, so no node can be launched: ${SKEP.install(cluster)}`);
      const request = headObject({ ...object, isAnonymous: true }, abortSignal);
      return (await isDenied(request)) ? passed() : wronglyAllowed('an unsigned request from this computer', endpoint);
    },
  } satisfies Partial<Record<CheckResult['id'], () => Promise<Verdict>>>;

  return Promise.all(
    (Object.keys(checks) as (keyof typeof checks)[]).map(async (id) => ({
      id,
      ...(await checks[id]().catch((error: unknown) => notChecked(describeError(error)))),
    })),
  );
}
