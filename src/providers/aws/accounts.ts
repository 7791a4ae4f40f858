import { fail, ok, type Result } from '../../base/result.ts';
import type { ClusterSpec } from '../../model/cluster-spec/schema.ts';
import type { ClusterName } from '../../model/ids.ts';
import type { Problem } from '../../model/problem.ts';
import type { Infrastructure } from '../infrastructure.ts';
import type { Records } from '../records.ts';
import type { SwarmRef } from '../refs.ts';
import type { Account } from './account.ts';
import type { IamRole } from './role.ts';

/** Resolves each cluster's AWS identity and table: skep's own, or those in the cluster spec. */
export interface AwsAccounts {
  /** Routes each call to the cluster's account. `part` selects the interface that handles the call. */
  routed<T extends object>(part: (account: Account) => T): T;
  readonly hints: Infrastructure['hints'];
  all(): readonly Account[];
}

/** A cluster's role and table. A null field means skep's own. */
interface AccountLocation {
  readonly role: IamRole | null;
  /** Table name. */
  readonly table: string | null;
}

export interface AccountsOptions {
  /** skep's own account. */
  readonly defaultAccount: Account;
  /** Name of the table of skep's own account. */
  readonly table: string;
  readonly open: (role: IamRole, table: string) => Account;
  /** Used to find a cluster's account when the caller has only the cluster name. */
  readonly records: Pick<Records, 'read'>;
}

export function createAccounts({ defaultAccount, table: defaultTable, open, records }: AccountsOptions): AwsAccounts {
  const opened = new Map<string, Account>();
  const locations = new Map<ClusterName, AccountLocation>();
  const listeners: Parameters<Infrastructure['hints']>[] = [];

  /**
   * Each account has one table, and its IAM policies allow no other. Records are stored in the table of skep's own
   * account.
   */
  function accountOf({ role, table }: AccountLocation): Result<Account, Problem> {
    const name = table ?? defaultTable;
    if (role === null)
      return name === defaultTable
        ? ok(defaultAccount)
        : refused(
            `only one table is allowed per account and region: skep uses ${defaultTable} (SKEP_TABLE), not ${name}`,
          );
    const key = JSON.stringify({ role, name });
    const existing = opened.get(key);
    if (existing) return ok(existing);
    const account = open(role, name);
    opened.set(key, account);
    for (const listener of listeners) account.hints(...listener);
    return ok(account);
  }

  async function locationOf(
    { cluster, spec }: SwarmRef,
    signal: AbortSignal,
  ): Promise<Result<AccountLocation, Problem>> {
    if (spec) locations.set(cluster, accountLocationOf(spec));
    const cached = locations.get(cluster);
    if (cached !== undefined) return ok(cached);
    const record = await records.read(cluster, signal);
    return record.ok ? ok(record.value ? accountLocationOf(record.value.spec) : { role: null, table: null }) : record;
  }

  return {
    routed<T extends object>(part: (account: Account) => T): T {
      const call =
        (name: string) =>
        async (ref: SwarmRef, ...rest: unknown[]) => {
          const location = await locationOf(ref, rest.at(-1) as AbortSignal);
          if (!location.ok) return location;
          const account = accountOf(location.value);
          if (!account.ok) return account;
          const methods = part(account.value) as Record<string, (...args: unknown[]) => Promise<unknown>>;
          return methods[name]?.(ref, ...rest);
        };
      return Object.fromEntries(Object.keys(part(defaultAccount)).map((name) => [name, call(name)])) as T;
    },
    hints(...listener) {
      listeners.push(listener);
      for (const account of [defaultAccount, ...opened.values()]) account.hints(...listener);
    },
    all: () => [defaultAccount, ...opened.values()],
  };
}

function accountLocationOf({ spec }: ClusterSpec): AccountLocation {
  const { roleArn, externalId = null, tableName = null } = spec.aws ?? {};
  return { role: roleArn ? { arn: roleArn, externalId } : null, table: tableName };
}

const refused = (detail: string): Result<never, Problem> =>
  fail({ kind: 'refused', field: 'spec.aws.tableName', detail });
