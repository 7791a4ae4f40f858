import { GetTemplateCommand } from '@aws-sdk/client-cloudformation';
import { AWS_CLI } from '../../../model/commands.ts';
import { commandStep, type NextStep } from '../../../model/diagnosis.ts';
import { sha256 } from '../../../model/hash.ts';
import type { DesiredStack } from '../cloudformation/desired-stack.ts';
import { retagCommand, writableTags } from '../cloudformation/retag.ts';
import { actionForStatus } from '../cloudformation/stack-status.ts';
import type { DescribedStack } from '../cloudformation/stacks.ts';
import { isPoolStack, TAG } from '../names.ts';
import { BUILT_IN_TEMPLATES, builtInTemplate, type TemplateVersion } from '../shipped/desired-stacks.ts';
import { isLegacyBase } from '../shipped/legacy-pools.ts';
import { type ComparedCluster, type Comparison, isStable } from './comparison.ts';

/** The digests of the templates that builds of skep 0.3 and 0.4 had, before templates had versions. */
const EARLY_TEMPLATES = [
  '736bb16440a7',
  '2fad6b9e160c',
  'b7bcf2f16fa6',
  '6b4e01fdebc7',
  '5e1eaa7d3da2',
  '28365af706b7',
  '87c5067738e4',
  '274f067daa99',
  'bdb802fe204b',
  'da6787401fde',
  'c314fea021db',
  '0a95b2785e5c',
  '86564fbbe30a',
];

/** GetTemplate returns question marks for characters outside ASCII. */
const digestOf = (template: string): string => sha256(template.trim().replace(/[?\P{ASCII}]+/gu, '?')).slice(0, 12);

export function templateComparisons(cluster: ComparedCluster): readonly Comparison[] {
  return [...cluster.plans, ...(cluster.balancer ? [cluster.balancer] : [])].flatMap(({ stack, desired }) => {
    // skep never reads a template that the spec names by its URL.
    if (!stack || desired?.template === '') return [];
    return TAG.template in stack.tags ? compareResent(stack, desired) : compareBuiltIn(stack, cluster);
  });
}

function comparisonOf(
  stack: DescribedStack,
  isComparable: boolean,
  expected: () => readonly string[],
  remedy: () => NextStep,
): Comparison {
  return {
    what: 'stack templates',
    stack,
    isStable: isComparable,
    isFixed: true,
    async compare({ cloudformation }, abortSignal) {
      const command = new GetTemplateCommand({ StackName: stack.id, TemplateStage: 'Original' });
      const { TemplateBody } = await cloudformation.send(command, { abortSignal });
      if (!TemplateBody) throw new Error('the response has no TemplateBody');
      if (expected().includes(digestOf(TemplateBody))) return [];
      const difference = 'its template was edited outside skep';
      return [{ stack: stack.name, what: `CloudFormation stack ${stack.name}`, difference, nextSteps: [remedy()] }];
    },
  };
}

/** A custom template, or the load balancer's. skep sends it again whenever the stack's tag does not have its hash. */
const compareResent = (stack: DescribedStack, desired: DesiredStack | null): Comparison =>
  comparisonOf(
    stack,
    actionForStatus(stack.status) === 'change' && desired?.tags[TAG.template] === stack.tags[TAG.template],
    () => [digestOf(desired?.template ?? '')],
    () =>
      commandStep(
        'to have the declared template sent again: ',
        retagCommand(stack, { ...stack.tags, [TAG.template]: 'edited' }),
      ),
  );

/** A stack retains the template that it was created with, so any released one is as declared. */
function compareBuiltIn(stack: DescribedStack, { ref, plans }: ComparedCluster): Comparison {
  const part = isPoolStack(stack.name) ? 'pool' : 'base';
  const released = () =>
    Object.keys(BUILT_IN_TEMPLATES)
      .map((version) => digestOf(builtInTemplate(Number(version) as TemplateVersion, part)))
      .concat(EARLY_TEMPLATES);
  return comparisonOf(stack, isStable(stack), released, () => {
    // Today's templates would replace the subnets of such a cluster.
    if (plans.some((plan) => plan.stack && !isPoolStack(plan.name) && isLegacyBase(plan.stack)))
      return { text: `to restore it, update the stack with ${part}.yaml of skep 0.3, which created the cluster` };
    const baseVersion = 'NodePolicies' in stack.parameters ? 2 : 1;
    const version = part === 'base' ? baseVersion : (ref.spec.spec.aws?.templateVersion ?? 1);
    const command = AWS_CLI.call('cloudformation', 'deploy', {
      'stack-name': stack.name,
      'template-file': `manifests/cloudformation/${BUILT_IN_TEMPLATES[version][part]}`,
      capabilities: 'CAPABILITY_IAM',
      tags: writableTags(stack.tags).map((tag) => tag.join('=')),
    });
    return commandStep("to restore it, which deletes any added resource, run this in skep's directory: ", command);
  });
}
