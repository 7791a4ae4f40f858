import type { Command } from 'commander';
import { INSTANCE_VARIABLE } from '../../model/aws-controller.ts';
import { TRAITS } from '../../model/provider-traits.ts';
import { TABLE_ITEM } from '../../model/record-size.ts';
import type { CliContext } from '../context.ts';
import { pathsOf } from '../files/paths.ts';

export interface AccountGuard {
  /** Opens the AWS provider, or a controller's table, only if the credentials lead to the clusters in the specs. */
  readonly context: CliContext;
  /** Call with the parsed command before it runs. */
  select(command: Command): void;
}

/** A cluster's name is unique only within an account. The check is here, so that no command can omit it. */
export function guardAccount(unguarded: CliContext): AccountGuard {
  let selected: Command | null = null;
  const checks = new Map<string, Promise<void>>();

  async function checkOwner(owner: string): Promise<void> {
    // A controller's own instance has only the credentials of its role.
    if (context.env[INSTANCE_VARIABLE]) return;
    const { checkOwnClusters } = await import('../aws/own-cluster.ts');
    const { specs } = pathsOf(selected?.opts() ?? {}, context);
    await checkOwnClusters({ owner, argument: selected?.processedArgs[0], specs }, context);
  }
  function check(owner: string): Promise<void> {
    const pending = checks.get(owner) ?? checkOwner(owner);
    checks.set(owner, pending);
    return pending;
  }

  const context: CliContext = {
    ...unguarded,
    async provider(kind, owner, paths) {
      if (TRAITS[kind].recordStore === TABLE_ITEM) await check(owner);
      return unguarded.provider(kind, owner, paths);
    },
    async sharedState(...args) {
      await check(args[1]);
      return unguarded.sharedState(...args);
    },
  };
  return {
    context,
    select(command) {
      selected = command;
    },
  };
}
