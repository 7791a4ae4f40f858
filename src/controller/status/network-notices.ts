import { remediedBy } from '../../model/diagnosis.ts';
import { isNetworkNotice } from '../../model/network.ts';
import type { Observed } from '../../model/observed.ts';
import { nodeSubject, serviceSubject } from '../../model/problems/subject.ts';
import type { Notice } from '../../model/status/status.ts';
import { confirmedFaults, isOutage, remedyForFault } from '../plan/network-faults.ts';

/** Early warnings for the swarm's networks: address exhaustion, and faults that are not outages. */
export function networkNotices({ cluster, infrastructure, swarm, now }: Observed): readonly Notice[] {
  if (!infrastructure.ok) return [];
  const { low = [] } = infrastructure.value.network ?? {};
  const members = (swarm.ok && swarm.value?.members) || [];
  const nameOf = (node: string): string => members.find(({ id }) => id === node)?.hostname ?? node;
  return [
    ...low.map(({ name, size, isFull }) => ({
      kind: 'AddressesLow' as const,
      what: isFull
        ? `the network ${name} has no free IP addresses: new tasks wait or are rejected`
        : `the network ${name} is nearly full: few of its ${size} IP addresses are free, and updates need spare addresses`,
      ...remediedBy('run fewer tasks on it, or move services to a network with a larger subnet'),
    })),
    ...confirmedFaults(infrastructure.value, now).flatMap((fault) =>
      !isOutage(fault)
        ? {
            kind: isNetworkNotice(fault.kind) ? fault.kind : ('NetworkFaultUnverified' as const),
            ...(fault.servers.length === 1 && { subject: nodeSubject(nameOf(fault.servers[0] ?? '')) }),
            ...(fault.service && { subject: serviceSubject(fault.service.name) }),
            what: fault.saw,
            ...remediedBy(...remedyForFault(cluster, fault, nameOf)),
          }
        : [],
    ),
  ];
}
