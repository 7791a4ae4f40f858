import { fail } from '../../../base/result.ts';
import type { Swarm } from '../../swarm-control.ts';
import { hasCustomTemplate } from './own-stack.ts';

/**
 * If no agent has ever reported, skep cannot tell whether a swarm exists, so observing fails instead of returning "no
 * swarm".
 */
export const requireAgentReport = (swarm: Swarm): Swarm => ({
  ...swarm,
  observe: async (ref, machines, signal) =>
    hasCustomTemplate(ref) && machines.length > 0 && machines.every(({ state }) => state === 'unknown')
      ? fail({
          kind: 'unreachable',
          what: `the swarm of ${ref.cluster}`,
          detail: 'no machine has a reporting agent',
        })
      : swarm.observe(ref, machines, signal),
});
