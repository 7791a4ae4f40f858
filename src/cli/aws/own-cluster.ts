import { CliError } from '../../base/exit.ts';
import { assertOwnCluster, confirmRecordedCluster, isIdentifiable } from '../../install/aws/identity.ts';
import { DEFAULT_TABLE } from '../../install/aws/launch-spec.ts';
import { controllerStack, runsOnInstance, tableOf } from '../../model/aws-controller.ts';
import type { ClusterSpec } from '../../model/cluster-spec/schema.ts';
import type { AwsAccount } from '../../providers/aws-account.ts';
import { allLocatedSpecs, readSpecDirectory } from '../../spec-files/spec-files.ts';
import type { CliContext } from '../context.ts';

/** By the command's context, and then by cluster. */
const checks = new WeakMap<CliContext, Map<string, Promise<void>>>();

const withAccountOf = <T>(spec: ClusterSpec, context: CliContext, use: (account: AwsAccount) => Promise<T>) =>
  context.awsAccount(tableOf(spec).region).then((account) => use(account).finally(() => account.close()));

/**
 * For a controller on its own instance: rejects if the credentials lead to another cluster of the same name. Asks AWS once
 * in each command.
 */
export function checkOwnCluster(spec: ClusterSpec, context: CliContext): Promise<void> {
  const { name } = spec.metadata;
  const byName = checks.get(context) ?? new Map<string, Promise<void>>();
  const check = byName.get(name) ?? withAccountOf(spec, context, (account) => assertOwnCluster(spec, account));
  checks.set(context, byName.set(name, check));
  return check;
}

interface Target {
  /** The controller whose provider or state the command opens. */
  readonly owner: string;
  /** The command's first argument, which may name a cluster. */
  readonly argument: unknown;
  readonly specs: string;
}

/**
 * Rejects if the credentials lead to namesakes of the clusters in the specs directory. For a command about all of them, one
 * that matches proves the credentials: a mistake in another spec is then the controller's to report.
 */
export async function checkOwnClusters({ owner, argument, specs }: Target, context: CliContext): Promise<void> {
  // Commands also work without the specs, and report an unreadable directory themselves.
  const files = await readSpecDirectory(specs).catch(() => []);
  const onAws = allLocatedSpecs(files).flatMap(({ document: { spec } }) => (spec?.spec.aws ? [spec] : []));
  const launched = onAws.find((spec) => runsOnInstance(spec) && controllerStack(spec.metadata.name) === owner);
  if (launched) return checkOwnCluster(launched, context);

  const shared = onAws.filter((spec) => !runsOnInstance(spec));
  const named = shared.filter(({ metadata }) => metadata.name === argument);
  const table = context.env.SKEP_TABLE || DEFAULT_TABLE;
  let refusal: CliError | null = null;
  for (const spec of (named.length > 0 ? named : shared).filter(isIdentifiable).slice(0, MAX_COMPARED)) {
    try {
      if (await withAccountOf(spec, context, (account) => confirmRecordedCluster(spec, table, account))) return;
    } catch (error) {
      if (!(error instanceof CliError)) throw error;
      refusal ??= error;
    }
  }
  if (refusal) throw refusal;
}

/** Each comparison is a request, and a controller may have hundreds of clusters. */
const MAX_COMPARED = 5;
