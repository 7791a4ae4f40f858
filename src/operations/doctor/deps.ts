import type { spawn } from 'node:child_process';
import type { Paths } from '../../model/paths.ts';
import type { HostPreflight } from '../../providers/host-preflight.ts';
import type { PreviewDeps } from '../preview/deps.ts';

/** What the checks of `skep doctor` need from the process that runs them. */
export interface DoctorDeps extends PreviewDeps {
  readonly spawn: typeof spawn;
  /** Probes this host and the engine that the clusters of `paths` use or would use. The caller closes it. */
  hostPreflight(paths: Paths): Promise<HostPreflight>;
}
