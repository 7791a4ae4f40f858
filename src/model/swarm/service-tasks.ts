import { groupedBy } from '../../base/grouped-by.ts';
import { memoizeByIdentity } from '../../base/memoize.ts';
import type { SwarmView, TaskView } from './swarm-view.ts';

const tasksByService = memoizeByIdentity((tasks: SwarmView['tasks']) => groupedBy(tasks, (task) => task.serviceId));

/** The tasks of a service, in the view's order. A plan asks for each service, so a search would take quadratic time. */
export const tasksOfService = (id: string, { tasks }: Pick<SwarmView, 'tasks'>): readonly TaskView[] =>
  tasksByService(tasks).get(id) ?? [];
