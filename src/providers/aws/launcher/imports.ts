import {
  type CloudFormationClient,
  CreateChangeSetCommand,
  DescribeChangeSetCommand,
  DescribeStacksCommand,
  ExecuteChangeSetCommand,
  paginateListStacks,
  UpdateTerminationProtectionCommand,
} from '@aws-sdk/client-cloudformation';
import { CliError } from '../../../base/exit.ts';
import type { AwsAccount } from '../../aws-account.ts';
import { stackOf } from '../cloudformation/stacks.ts';
import { on, type Session } from './session.ts';

const POLL_MS = 1_000;
/** CloudFormation reads every resource to compute an import. */
const CHANGE_SET_TIMEOUT_MS = 300_000;
/** Each failed import leaves one deleted stack. */
const MAX_DELETED_STACKS = 10;

/** The calls that bring the resources of a deleted stack into a new one. */
export function openImports(
  client: CloudFormationClient,
  { read, write, clock, random, signal }: Session,
): Pick<AwsAccount, 'deletedStacks' | 'importStack' | 'protectStack'> {
  return {
    deletedStacks: (name) =>
      read(`list the deleted stacks named ${name}`, async (options) => {
        const summaries = [];
        for await (const page of paginateListStacks({ client }, { StackStatusFilter: ['DELETE_COMPLETE'] }, options))
          summaries.push(...(page.StackSummaries ?? []).filter(({ StackName }) => StackName === name));
        summaries.sort((a, b) => Number(b.CreationTime) - Number(a.CreationTime));
        const stacks = [];
        for (const { StackId } of summaries.slice(0, MAX_DELETED_STACKS))
          stacks.push(
            ...((await client.send(new DescribeStacksCommand({ StackName: StackId }), options)).Stacks ?? []),
          );
        return stacks.map(stackOf);
      }),

    async importStack(StackName, TemplateBody, parameters, resources) {
      const action = `import the remaining resources into the stack ${StackName}`;
      const changeSet = { StackName, ChangeSetName: `skep-import-${random.id(8)}` };
      const create = new CreateChangeSetCommand({
        ...changeSet,
        ChangeSetType: 'IMPORT',
        TemplateBody,
        Parameters: Object.entries(parameters).map(([ParameterKey, ParameterValue]) => ({
          ParameterKey,
          ParameterValue,
        })),
        ResourcesToImport: resources.map(({ name, type, identifier }) => ({
          LogicalResourceId: name,
          ResourceType: type,
          ResourceIdentifier: identifier,
        })),
      });
      // The SDK repeats a request whose response was lost.
      await write(action, (options) => client.send(create, options).catch(on(['AlreadyExistsException'], null)));
      for (const deadline = clock.monotonic() + CHANGE_SET_TIMEOUT_MS; ; await clock.sleep(POLL_MS, signal)) {
        const described = await read(action, (options) =>
          client.send(new DescribeChangeSetCommand(changeSet), options).catch(on(['ChangeSetNotFoundException'], null)),
        );
        if (described?.Status === 'CREATE_COMPLETE') break;
        if (described?.Status === 'FAILED') throw new CliError(`Cannot ${action}: ${described.StatusReason}`);
        if (clock.monotonic() >= deadline)
          throw new CliError(`Cannot ${action}: CloudFormation has not computed the change set.`);
      }
      const execute = new ExecuteChangeSetCommand({ ...changeSet, ClientRequestToken: changeSet.ChangeSetName });
      await write(action, (options) => client.send(execute, options));
    },

    protectStack: ({ id: StackName, name }) =>
      write(`protect the stack ${name}`, async (options) => {
        await client.send(
          new UpdateTerminationProtectionCommand({ StackName, EnableTerminationProtection: true }),
          options,
        );
      }),
  };
}
