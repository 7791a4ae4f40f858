import type { AddCommand } from '../command.ts';

interface Flags {
  readonly cluster: string;
  readonly table: string;
}

export const addAgent: AddCommand = ({ program, context, action }) => {
  program
    .command('agent')
    .description(
      "Run the agent on a node of an AWS cluster: report node state and execute the controller's requests through the DynamoDB table. Identifies the node from instance metadata.",
    )
    .requiredOption('--cluster <name>', 'the cluster of this node')
    .requiredOption('--table <name>', 'the DynamoDB table that the node shares with the controller')
    .action(action((flags: Flags) => context.runAgent({ cluster: flags.cluster, table: flags.table }, context.signal)));
};
