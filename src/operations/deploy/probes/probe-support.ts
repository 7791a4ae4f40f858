import { runProgram } from '../../../base/run-program.ts';
import { readClientMajor } from '../../../compose/client-version.ts';
import { isSimulated } from '../../../model/provider-traits.ts';
import { START_INTERVAL_MAJOR, type StartProbes } from '../../../model/start-probes.ts';
import { seriesOf } from '../../../model/swarm/engine-releases.ts';
import { controllerOlderThan } from '../../../report/older-controller.ts';
import type { DeployDraft } from '../deploy-plan.ts';

/** Whether a stack can get a start interval. */
export interface ProbeSupport {
  /** Completes "start_interval needs". Null if nothing is missing, and undefined if the engines are unknown. */
  readonly obstacle: string | null | undefined;
  readonly hasOlderEngine: boolean;
  /** Set if the controller will use these, whatever this run chooses. */
  readonly fixed?: StartProbes;
}

/** @param stored those among the project's own files */
export async function readProbeSupport(
  { request, paths, status, project, release, controller, current }: DeployDraft,
  stored: StartProbes,
  signal: AbortSignal,
): Promise<ProbeSupport> {
  // A simulated cluster has no images to read, and runs no health checks.
  if (isSimulated(current.spec.provider)) return { obstacle: undefined, hasOlderEngine: false };
  const majors = Object.keys(status?.status.swarm?.engineVersions ?? {})
    .map(seriesOf)
    .filter(Boolean)
    .map(Number);
  const hasOlderEngine = majors.some((major) => major < START_INTERVAL_MAJOR);
  const lacking = (obstacle: string | null) => ({ obstacle: majors.length > 0 ? obstacle : undefined, hasOlderEngine });
  // It would ignore the choice, and its upgrade would then restart the service.
  if ((await controllerOlderThan('0.12', request.cluster, paths.status)) !== null)
    return { ...lacking('every controller to have run skep 0.12 for ten minutes'), fixed: {} };
  if (!release && project.source === project.home)
    return { ...lacking('a project outside of the specs directory, or released: true'), fixed: stored };
  if (hasOlderEngine) return lacking(`Docker ${START_INTERVAL_MAJOR} on every node`);
  // A controller on a manager has the client of that engine, and one on an AWS instance has that of Debian 13.
  const hasOlderClient = controller.set === null && (await readClientMajor(runProgram, signal)) < START_INTERVAL_MAJOR;
  return lacking(hasOlderClient ? `version ${START_INTERVAL_MAJOR} of the controller's docker client` : null);
}
