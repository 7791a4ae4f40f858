import type { ClusterStatus } from './status.ts';

/** The diagnosed services of a stack, each as `shop_web: out of memory…`. Contains no log text. */
const causesInStack = ({ services = [] }: Pick<ClusterStatus, 'services'>, stack: string): readonly string[] =>
  services.flatMap((service) =>
    service.stack === stack && service.cause ? [`${service.name}: ${service.cause.message}`] : [],
  );

/** A stack's message, followed by the first cause among its services. */
export function withFirstCause(
  status: Pick<ClusterStatus, 'services'>,
  { name, state, because, deployment }: NonNullable<ClusterStatus['stacks']>[number],
): string {
  // Until Docker has all services, the cause may be that of the version which is being replaced.
  if (state === 'Deploying' && (deployment?.phase === 'check' || deployment?.phase === 'submit')) return because;
  const [cause] = causesInStack(status, name);
  return cause === undefined ? because : `${because}. Cause in ${cause}`;
}
