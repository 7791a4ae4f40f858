import { EXIT } from '../../base/exit.ts';
import { findStack, listStacks, resourcesOf } from '../../local-aws/client/find-stack.ts';
import type { ApiStack, RegionClient } from '../../local-aws/client/region.ts';
import { ON_CONTROLLER_HOST, SKEP } from '../../model/commands.ts';
import { tableWidthOf } from '../../report/paint.ts';
import { printable, printableDeep, printableJson } from '../../report/printable.ts';
import { print, printStderr } from '../command.ts';
import type { CliContext } from '../context.ts';
import { drawTable } from '../render/table.ts';
import type { OperationOutcome } from './events.ts';
import { findManager } from './manager.ts';

/** A stack as `-o json` prints it. */
const stackJson = ({ StackName, StackStatus, Outputs = [] }: ApiStack) => ({
  name: StackName,
  status: StackStatus,
  outputs: Object.fromEntries(Outputs.map(({ OutputKey, OutputValue }) => [OutputKey, OutputValue])),
});

/**
 * Prints the outcome of a stack operation and suggests next steps. Returns the exit code.
 *
 * @param outcome null if there was nothing to change
 */
export async function showResult(
  name: string,
  outcome: OperationOutcome | null,
  output: 'text' | 'json',
  region: RegionClient,
  context: CliContext,
): Promise<number> {
  const report = (line: string): void => printStderr(context, printable(line));
  const stack = await findStack(name, region);
  if (stack && output === 'json')
    print(context, printableJson({ apiVersion: 'skep/v1alpha1', kind: 'Stack', ...stackJson(stack) }));
  const status = outcome?.status ?? '';
  if (outcome !== null && !/^(CREATE|UPDATE)_COMPLETE$/.test(status)) {
    report(`${name} does not match its template. ${outcome.cause ?? ''}`);
    report(
      FAILURE_HINTS[status] ??
        `To continue, run the same command again. To delete the stack: ${SKEP.removeStack(name)}`,
    );
    return EXIT.failure;
  }
  if (outcome === null) report(`${name} is up to date.`);
  if (output === 'text') {
    const rows = printableDeep(stack?.Outputs ?? []).map(({ OutputKey, OutputValue }) => [OutputKey, OutputValue]);
    if (rows.length > 0) print(context, drawTable(['OUTPUT', 'VALUE'], rows, Number.POSITIVE_INFINITY));
  }
  const resources = await resourcesOf(name, region);
  const { manager, suspect, problem } = await findManager(resources, region, context).catch((error: Error) => {
    report(error.message); // e.g. no docker client; the stack itself is fine
    return { manager: null, suspect: null, problem: null };
  });
  if (manager !== null) report(`The swarm is up: ${ON_CONTROLLER_HOST.listNodesOf(manager)}`);
  else if (suspect !== null)
    report(
      `${problem === null ? '' : NO_MANAGER_MESSAGES[problem]}To see the boot log of ${suspect}: ${ON_CONTROLLER_HOST.showBoot(suspect)}`,
    );
  if (region.isInProcess && problem === 'runs')
    report(
      `The user data of ${suspect} may still call cfn-init or aws, which fail unless this command runs. Start it now: ${SKEP.serveStacks()}`,
    );
  if (region.isInProcess && resources.some(({ ResourceType }) => NEEDS_RUNNING_REGION.test(ResourceType)))
    report(
      `The stack keeps running, but its Auto Scaling groups, tables and load balancers are managed only while this command runs: ${SKEP.serveStacks()}`,
    );
  return EXIT.success;
}

const NO_MANAGER_MESSAGES = {
  runs: 'User data is still running. ',
  starts: 'No manager of a swarm is responding yet. ',
  'no swarm': 'No instance is a manager of a swarm. ',
} as const;

/** Resource types that work only while the region is being served. */
const NEEDS_RUNNING_REGION =
  /^AWS::(AutoScaling::AutoScalingGroup|DynamoDB::Table|ElasticLoadBalancing(V2)?::LoadBalancer)$/;

const FAILURE_HINTS: Readonly<Record<string, string>> = {
  CREATE_FAILED: 'The created resources are retained for inspection. The next up deletes them and recreates the stack.',
  ROLLBACK_COMPLETE:
    'The created resources were deleted, unless the template retains them. To retain them for inspection: --keep-on-failure',
  UPDATE_ROLLBACK_COMPLETE: 'The update was rolled back. To retain failed resources for inspection: --keep-on-failure',
};

export async function showStacks(output: 'table' | 'json', region: RegionClient, context: CliContext): Promise<number> {
  const stacks = await listStacks(region);
  if (output === 'json') {
    print(context, printableJson({ apiVersion: 'skep/v1alpha1', kind: 'StackList', items: stacks.map(stackJson) }));
    return EXIT.success;
  }
  const rows = printableDeep(stacks.map(({ StackName, StackStatus }) => [StackName, StackStatus]));
  print(context, drawTable(['NAME', 'STATUS'], rows, tableWidthOf(context.stdout, context.env)));
  return EXIT.success;
}
