import { badInput } from '../../base/exit.ts';
import type { StatusFile } from '../../model/status/status.ts';

/**
 * The swarm's name for a service or task that may be given by its Compose name: `web.2` becomes `shop_web.2`. A service that has
 * exactly the given name has priority, and an unknown name is returned as it is.
 * @throws if several stacks have a service with that Compose name
 */
export function fullTaskName(task: string, { metadata, status }: StatusFile): string {
  const [key = ''] = task.split('.');
  // The stacks list their declared services even while no manager responds.
  const declared = (status.stacks ?? []).flatMap(({ name: stack, services = [] }) =>
    services.map(({ name }) => ({ name, stack })),
  );
  const services = [...(status.services ?? []), ...declared];
  if (services.some(({ name }) => name === key)) return task;
  const matches = services.filter(({ name, stack }) => stack !== undefined && name === `${stack}_${key}`);
  const names = [...new Set(matches.map(({ stack }) => `${stack}_${task}`))];
  if (names.length > 1)
    throw badInput(`Several stacks of ${metadata.name} have a service ${key}. Specify ${names.join(' or ')}.`);
  return names[0] ?? task;
}
