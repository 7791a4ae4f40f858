import { groupedBy } from '../../base/grouped-by.ts';
import { memoizeByIdentity } from '../../base/memoize.ts';
import { STACK_LABEL } from '../stack.ts';
import type { ServiceView, SwarmView } from './swarm-view.ts';

const servicesByStack = memoizeByIdentity((services: SwarmView['services']) =>
  groupedBy(services, ({ labels }) => labels[STACK_LABEL]),
);

export const servicesOf = (stack: string, { services }: SwarmView): readonly ServiceView[] =>
  servicesByStack(services).get(stack) ?? [];
