import { z } from 'zod';
import { parseJson } from '../../base/parse-json.ts';
import { controllerStack } from '../../model/aws-controller.ts';
import type { ControllerFile } from '../../model/status/fleet-status.ts';
import { isStatusFile } from '../../model/status/is-status-file.ts';
import type { StatusFile } from '../../model/status/status.ts';
import type { AwsTable } from '../../providers/aws-account.ts';
import { isAlive } from '../../report/status-files.ts';

/** Files in the state of a controller on an instance. The boot script in controller.yaml writes `bootFailure`. */
export const INSTANCE_FILES = { leader: 'instance/leader', bootFailure: 'instance/boot-failure' } as const;

const leaderSchema = z.object({
  /** The EC2 instance. */
  instance: z.string(),
  /** The `sequence` of the file set that it has unpacked. */
  files: z.number(),
});
export type Leader = z.infer<typeof leaderSchema>;

export interface ControllerState {
  /** Null unless its heartbeat is recent. */
  readonly leader: (Leader & { readonly heartbeat: ControllerFile }) | null;
  readonly status: StatusFile | null;
}

/**
 * What the controller has last written to the table.
 * @param now AWS's clock, which the reads set
 */
export async function readControllerState(
  table: AwsTable,
  cluster: string,
  now: () => number,
): Promise<ControllerState> {
  const paths = [INSTANCE_FILES.leader, 'status/_controller.json', `status/${cluster}.json`];
  const [leaderText, heartbeatText, statusText] = await Promise.all(
    paths.map((path) => table.readFile(controllerStack(cluster), path)),
  );
  const leader = parseJson(leaderSchema, leaderText ?? '');
  const heartbeat = JSON.parse(heartbeatText ?? 'null') as ControllerFile | null;
  const status: unknown = JSON.parse(statusText ?? 'null');
  return {
    leader: leader && heartbeat && isAlive(heartbeat, now()) ? { ...leader, heartbeat } : null,
    status: isStatusFile(status) ? status : null,
  };
}
