import { AWS_CLI } from '../../../model/commands.ts';
import { commandStep } from '../../../model/diagnosis.ts';
import type { DescribedStack } from '../cloudformation/stacks.ts';
import { listInstances } from '../ec2/api.ts';
import { elementsAt, textAt, type XmlElement } from '../launcher/signed-call.ts';
import { type ComparedCluster, type Comparison, type Finding, isStable, sortedList } from './comparison.ts';
import { builtInGroups } from './groups.ts';

/** Omits outdated and leaving instances, which were launched from other parameters or are about to go. */
export const instanceComparisons = (cluster: ComparedCluster): readonly Comparison[] =>
  builtInGroups(cluster).map(({ pool, stack, desired }) => {
    // Someone may have edited the stack's parameters, which then describe neither the spec nor the instances.
    const declared = desired && desired.parameters.MachineHash === stack.parameters.MachineHash ? desired : stack;
    const ids = cluster.machines
      .filter((machine) => machine.pool === pool && !machine.leaving)
      .filter(({ id, hash }) => (cluster.ref.resized?.[id] ?? hash) === stack.parameters.MachineHash)
      .map(({ id }) => id);
    return {
      what: 'the types and security groups of instances',
      stack,
      isStable: isStable(stack),
      inputs: ids,
      compare: async ({ calls }, signal) =>
        (await listInstances(calls, ids, signal)).flatMap((item) => compareInstance(item, pool, declared)),
    };
  });

function compareInstance(
  item: XmlElement,
  pool: string,
  { name, parameters }: Pick<DescribedStack, 'name' | 'parameters'>,
): readonly Finding[] {
  const id = textAt(item, 'instanceId') ?? '';
  const subject = { stack: name, what: `instance ${id}` };
  const modify = (options: Parameters<typeof AWS_CLI.call>[2]) =>
    AWS_CLI.call('ec2', 'modify-instance-attribute', { 'instance-id': id, ...options });
  const findings: Finding[] = [];
  const [type, declaredType] = [textAt(item, 'instanceType'), parameters.InstanceType];
  if (type && declaredType && type !== declaredType) {
    const resize = [
      AWS_CLI.stopInstance(id),
      AWS_CLI.call('ec2', 'wait instance-stopped', { 'instance-ids': id }),
      modify({ 'instance-type': `Value=${declaredType}` }),
      AWS_CLI.startInstance(id),
    ];
    findings.push({
      ...subject,
      difference: `its type is ${type}, declared ${declaredType}, which its replacement would get`,
      nextSteps: [
        {
          text: `to keep that type, set machine.instanceType: ${type} for pool ${pool}, which replaces only its nodes of other types`,
        },
        commandStep(
          'or, while the cluster is paused, restart the instance with the declared type, which stops its tasks: ',
          resize.join(' && '),
        ),
      ],
    });
  }
  // A terminated instance has no security group.
  const groups = elementsAt(item, 'groupSet', 'item', 'groupId').map(({ text }) => text);
  const declaredGroups = parameters.SecurityGroups?.split(',');
  if (groups.length === 0 || !declaredGroups) return findings;
  const added = groups.filter((group) => !declaredGroups.includes(group)).sort();
  const all = [...declaredGroups, ...added];
  if (declaredGroups.some((group) => !groups.includes(group)))
    findings.push({
      ...subject,
      difference: `its security groups are ${sortedList(groups)}, declared ${sortedList(declaredGroups)}`,
      nextSteps: [commandStep('to restore the missing ones: ', modify({ groups: all }))],
    });
  for (const group of added)
    findings.push({
      ...subject,
      difference: `the security group ${group} is not declared, and skep does not check which ports it opens`,
      nextSteps: [commandStep(`or detach it from ${id}: `, modify({ groups: all.filter((each) => each !== group) }))],
      addition: { kind: 'SecurityGroupAdded', name: group },
    });
  return findings;
}
