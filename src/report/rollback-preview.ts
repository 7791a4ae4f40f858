import { SKEP } from '../model/commands.ts';
import { type ImageLabels, withImageLabels } from '../model/image-names.ts';
import { risksOf } from '../model/rollback-risks.ts';
import { routeNameOf } from '../model/sites/route.ts';
import type { RollbackTarget, ServiceStep } from '../model/status/rollback-status.ts';

/** What commands and the web UI show before a rollback. */

function describeStep({ service, action, from, to, changes, isWithdrawal }: ServiceStep): string {
  const image = to === undefined || to === from ? [] : [`image ${from === undefined ? '' : `${from} → `}${to}`];
  const unknown = action === 'update' ? ['other settings that skep could not compare'] : [];
  const details = [...image, ...(changes ?? unknown)].join(', ');
  const suffix = isWithdrawal ? ' (its old tasks still run)' : '';
  return `${action} ${action === 'run' ? 'job ' : ''}${service}${details && `: ${details}`}${suffix}`;
}

/** One line for each service and route. It has the names of variables, secrets and files, but never their values. */
export const describeChanges = (
  { steps, routes = [] }: Pick<RollbackTarget, 'steps' | 'routes'>,
  labels?: ImageLabels,
): readonly string[] => [
  ...steps.map((step) => withImageLabels(describeStep(step), labels)),
  ...routes.map(({ from, to, ...route }) => `route ${routeNameOf(route)}: ${from} → ${to}`),
];

/** Whole sentences. */
export const describeRisks = (target: Parameters<typeof risksOf>[0]): readonly string[] =>
  risksOf(target).map((risk) => `Risk: ${risk}.`);

/** Sentences on the jobs that are no risk, and on the backups that were taken before jobs. */
export const describeJobsSince = (cluster: string, { jobs, backups }: RollbackTarget): readonly string[] => [
  ...jobs.flatMap(({ name, isCompatible }) =>
    isCompatible ? `Job ${name} has run since. Its label declares its changes backward compatible.` : [],
  ),
  ...backups.map(
    ({ service, id, at }) =>
      `${service} was backed up before the job (snapshot ${id.slice(0, 8)}). A rollback restores no data. To restore it, and lose the writes since then: ${SKEP.restore(cluster, service, at)}`,
  ),
];

export const shortIdOf = ({ id }: RollbackTarget): string => id.slice(0, 8);
