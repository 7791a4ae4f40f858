import { type CloudFormationClient, GetTemplateSummaryCommand, type Parameter } from '@aws-sdk/client-cloudformation';
import { TAG } from '../names.ts';
import { type DesiredStack, isAsDesired } from './desired-stack.ts';
import type { DescribedStack } from './stacks.ts';

/** Whether the custom template differs from the one that the stack was deployed with. */
export const hasTemplateChanged = (stack: DescribedStack, { customTemplate, tags }: DesiredStack): boolean =>
  customTemplate !== undefined && stack.tags[TAG.template] !== tags[TAG.template];

export const templateInput = ({ template, customTemplate }: DesiredStack) =>
  customTemplate?.url ? { TemplateURL: customTemplate.url } : { TemplateBody: template };

/**
 * Returns the new template's parameters. Each gets the desired value, else the stack's current value, else the
 * template's default. Rejects with SDK errors.
 */
export async function parametersForNewTemplate(
  client: CloudFormationClient,
  stack: DescribedStack,
  desired: DesiredStack,
  signal: AbortSignal,
): Promise<readonly Parameter[]> {
  const command = new GetTemplateSummaryCommand(templateInput(desired));
  const { Parameters = [] } = await client.send(command, { abortSignal: signal });
  return Parameters.flatMap(({ ParameterKey = '' }): Parameter[] => {
    const ParameterValue = desired.parameters[ParameterKey];
    if (ParameterValue !== undefined && !isAsDesired(stack, desired, ParameterKey))
      return [{ ParameterKey, ParameterValue }];
    return ParameterKey in stack.parameters ? [{ ParameterKey, UsePreviousValue: true }] : [];
  });
}
