import type { AgentArchive } from '../../../model/agent-version.ts';
import { controllerStack } from '../../../model/aws-controller.ts';
import { currentOutputsOf } from '../cloudformation/stack-status.ts';
import type { Sweep } from '../sweeps.ts';

/** The controller's release. Null without a controller's stack, or while its update may still be rolled back. */
export function controllerAgentOf(cluster: string, { stacks }: Sweep): AgentArchive | null {
  const stack = stacks.get(controllerStack(cluster));
  const url = currentOutputsOf(stack)?.ReleasesUrl;
  const { Release, ReleaseSha256: sha256 } = stack?.parameters ?? {};
  return url && Release && sha256 ? { source: `${url}/${Release}.tgz`, sha256 } : null;
}
