import type { Subject } from '../model/problems/subject.ts';
import type { ClusterStatus } from '../model/status/status.ts';

/** The names of a stack's running and declared services. A prefix is not enough: `shop_eu_db` may belong to `shop_eu`. */
const serviceNamesOf = ({ services = [], stacks = [] }: ClusterStatus, stack: string): ReadonlySet<string> =>
  new Set(
    [
      ...services.filter((service) => service.stack === stack),
      ...(stacks.find(({ name }) => name === stack)?.services ?? []),
    ].map(({ name }) => name),
  );

/** The status with only this stack's sites, deployments, volumes, backups and jobs. An empty list is omitted. */
export function narrowToStack(status: ClusterStatus, name: string): ClusterStatus {
  const names = serviceNamesOf(status, name);
  const only = <T>(items: readonly T[] | undefined, isOwn: (item: T) => boolean): T[] | undefined =>
    items?.some(isOwn) ? items.filter(isOwn) : undefined;
  // A removed service has left only its name.
  const wasOwn = (service = ''): boolean =>
    service.startsWith(`${name}_`) &&
    !status.stacks?.some((other) => other.name.length > name.length && service.startsWith(`${other.name}_`));
  return {
    ...status,
    stacks: only(status.stacks, (stack) => stack.name === name),
    routes: only(status.routes, ({ stack }) => stack === name),
    httpChecks: only(status.httpChecks, ({ stack }) => stack === name),
    deployments: only(status.deployments, ({ stack }) => stack === name),
    volumes: only(status.volumes, ({ users, lastUser }) => users.some((user) => names.has(user)) || wasOwn(lastUser)),
    backups: only(status.backups, ({ service }) => names.has(service)),
    jobs: only(status.jobs, ({ service }) => names.has(service)),
  };
}

/** Whether a problem's subject is the stack, or one of its services or sites. */
export function isPartOfStack(subject: Subject | undefined, status: ClusterStatus, stack: string): boolean {
  if (subject?.kind === 'Service') return serviceNamesOf(status, stack).has(subject.name);
  if (subject?.kind !== 'Site') return subject?.kind === 'Stack' && subject.name === stack;
  const { routes = [], httpChecks = [] } = narrowToStack(status, stack);
  return (
    routes.some(({ host }) => host === subject.name) ||
    httpChecks.some(({ url }) => url === subject.name || url.includes(`://${subject.name}/`))
  );
}
