import { EXIT } from '../../base/exit.ts';
import type { CliContext } from '../context.ts';
import { drawLive } from '../live.ts';

export interface WatchOptions {
  readonly statusDir: string;
  /** Null for all clusters. */
  readonly name: string | null;
  readonly all: boolean;
  readonly isControllerUnknown?: boolean;
}

/** `status --watch`. Runs until interrupted, or until stdout is closed. */
export async function watchStatus(options: WatchOptions, context: CliContext): Promise<number> {
  const { stdout, env, clock, signal } = context;
  const stopSignal = AbortSignal.any([signal, stdout.closed]);
  await drawLive({ ...options, stdout, env, clock, signal: stopSignal, nodes: true });
  return EXIT.success;
}
