import { badInput, EXIT } from '../../base/exit.ts';
import { SKEP } from '../../model/commands.ts';
import {
  describeImage,
  describeSourceCommit,
  type ImageLabels,
  shortCommit,
  withImageLabels,
} from '../../model/image-names.ts';
import type { Paths } from '../../model/paths.ts';
import { refusalOf, risksOf } from '../../model/rollback-risks.ts';
import { isShippedImage } from '../../model/shipped-images.ts';
import { legacyDeploymentCause } from '../../model/status/legacy-text.ts';
import type { RollbackTarget } from '../../model/status/rollback-status.ts';
import type { ClusterStatus } from '../../model/status/status.ts';
import { tableWidthOf } from '../../report/paint.ts';
import { printable, printableDeep, printableJson } from '../../report/printable.ts';
import { describeLastHealthy, isFailing, riskClauseOf } from '../../report/releases.ts';
import { shortIdOf } from '../../report/rollback-preview.ts';
import { ago } from '../../report/time.ts';
import { print, printStderr } from '../command.ts';
import type { CliContext } from '../context.ts';
import { drawTable } from '../render/table.ts';
import { expectStatus } from '../swarm/open-cluster.ts';

interface Query {
  readonly cluster: string;
  readonly stack: string | undefined;
  readonly isJson: boolean;
}

type Deployment = NonNullable<ClusterStatus['deployments']>[number];

const authorOf = ({ author, releasedBy }: Deployment): string =>
  author && releasedBy && releasedBy !== author
    ? `${author}, released by ${releasedBy}`
    : (author ?? releasedBy ?? '-');

/** The subject does not describe a second release of the same commit, such as one with a new secret. */
function changeOf({ stack, commit, subject, summary, releasedBy }: Deployment, earlier: readonly Deployment[]): string {
  const isRepeated = releasedBy !== undefined && earlier.find((other) => other.stack === stack)?.commit === commit;
  return subject === undefined || isRepeated ? withImageLabels(summary) : subject;
}

export async function listDeployments(
  { cluster, stack, isJson }: Query,
  paths: Paths,
  context: CliContext,
): Promise<number> {
  const { deployments = [], stacks = [], imageLabels } = (await expectStatus(cluster, paths)).status;
  const isSelected = (name: string): boolean => stack === undefined || name === stack;
  const items = deployments.filter((deployment) => isSelected(deployment.stack));
  const selected = stacks.filter(({ name }) => isSelected(name));
  if (stack !== undefined && items.length + selected.length === 0) throw badInput(`${cluster} has no stack ${stack}`);
  if (isJson) {
    print(context, printableJson({ kind: 'DeploymentList', items }));
    return EXIT.success;
  }
  const rows = printableDeep(items).map((item, index, all) => [
    ago(Date.parse(item.startedAt), context.clock.now()),
    item.stack,
    item.result,
    item.commit ? shortCommit({ ...item, commit: item.commit }) : '-',
    authorOf(item),
    [
      changeOf(item, all.slice(index + 1)),
      ...(item.message ? [item.cause ?? legacyDeploymentCause(item.message)] : []),
    ].join(': '),
  ]);
  const header = ['STARTED', 'STACK', 'RESULT', 'COMMIT', 'AUTHOR', 'CHANGE'];
  print(
    context,
    rows.length > 0 ? drawTable(header, rows, tableWidthOf(context.stdout, context.env)) : 'No deployments yet.',
  );
  for (const each of selected.filter(({ lastHealthy }) => lastHealthy)) {
    const target = describeLastHealthy(each);
    const refusal = refusalOf(each.rollbackTargets?.[0] ?? { steps: [] });
    const limit = each.rollback?.services ? `${each.rollback.services.join(', ')} of ` : '';
    const withdrawn = each.rollback?.by === null && each.rollback.services?.join(', ');
    const undone = withdrawn
      ? `skep withdrew the new version of ${withdrawn}.`
      : `${limit}${each.name} is rolled back to ${target}.`;
    if (each.rollback?.isComplete) printStderr(context, printable(undone));
    else if (each.rollback)
      printStderr(
        context,
        printable(
          `The rollback of ${each.name} is ${each.state === 'Held' ? 'held' : 'not complete'}: ${each.because}`,
        ),
      );
    else if (each.lastHealthy?.isRunning)
      printStderr(context, printable(`${each.name} still runs ${target}${jobClauseOf(each)}.`));
    else if (refusal && (isFailing(each) || stack !== undefined))
      printStderr(context, printable(`${each.name} cannot return to ${target}: ${refusal.why}`));
    else if (isFailing(each) || stack !== undefined)
      printStderr(
        context,
        printable(`To return ${each.name} to ${target}${riskClauseOf(each)}: ${SKEP.rollback(cluster, each.name)}`),
      );
  }
  const targets = stack === undefined ? [] : (selected[0]?.rollbackTargets ?? []);
  if (targets.length > 1) printStderr(context, ['', ...targetsTable(targets, imageLabels, context)]);
  return EXIT.success;
}

function targetsTable(
  targets: readonly RollbackTarget[],
  labels: ImageLabels | undefined,
  { clock, stdout, env }: CliContext,
): readonly string[] {
  const rows = printableDeep(targets).map((target) => [
    shortIdOf(target),
    ago(Date.parse(target.at), clock.now()),
    target.commit ? describeSourceCommit({ ...target, commit: target.commit }) : '-',
    [
      ...new Set(
        target.steps.flatMap(({ from, to }) => (to !== undefined && to !== from ? describeImage(to, labels) : [])),
      ),
    ].join(', ') || 'as now',
    describeRefusal(target) ?? (risksOf(target).join('; ') || '-'),
  ]);
  return drawTable(
    ['TARGET (--to)', 'HEALTHY', 'COMMIT', 'IMAGES', 'RISKS OF A ROLLBACK'],
    rows,
    tableWidthOf(stdout, env),
  );
}

/** The controller refuses a step to a built image only if no node has it: skep cannot tell the version of a built database. */
function describeRefusal({ steps }: RollbackTarget): string | undefined {
  const refused = steps.find(({ refusal }) => refusal !== undefined);
  if (!refused) return undefined;
  return `refused: ${isShippedImage(refused.to) ? 'no node has its image' : 'another major version of a database'}`;
}

/** The old version may not work with what a migration has done since. */
function jobClauseOf({
  rollbackTargets: [target] = [],
}: {
  readonly rollbackTargets?: readonly RollbackTarget[] | undefined;
}): string {
  const jobs = (target?.jobs ?? []).map(({ name }) => name).join(', ');
  return jobs && `, but job ${jobs} has run since`;
}
