import { Option } from 'commander';
import type { AddCommand } from '../command.ts';
import type { AgentRunOptions } from '../context.ts';

export const addAgent: AddCommand = ({ register, context, action }) => {
  register('agent', { runs: 'here' })
    .description(
      "Run the agent on a node of an AWS cluster: report node state and execute the controller's requests through the DynamoDB table. Identifies the node from instance metadata.",
    )
    .requiredOption('--cluster <name>', 'the cluster of this node')
    .requiredOption('--table <name>', 'the DynamoDB table that the node shares with the controller')
    // skep doctor uses these two over SSH.
    .addOption(new Option('--self-test <role>').choices(['node', 'controller']).hideHelp())
    .addOption(new Option('--bucket <name>').hideHelp())
    .action(action((flags: AgentRunOptions) => context.runAgent(flags, context.signal)));
};
