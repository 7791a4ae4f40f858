import type { Duplex } from 'node:stream';
import type { Clock } from '../../base/clock.ts';
import { createGate } from '../../base/gate.ts';
import { withTimeout } from '../../base/limit.ts';
import type { Engine } from '../../docker/engine.ts';
import { EngineError } from '../../docker/engine-error.ts';
import { execIn } from '../../docker/exec-in.ts';
import { createExecStream } from '../../docker/exec-stream.ts';
import type { MachineId } from '../../model/ids.ts';

/**
 * Maximum streams being opened at once. Forty once hung for 100 s on two cores, for an unknown reason; eight never did.
 */
const MAX_CONCURRENT_DIALS = 8;
/** Opening one stream takes 77–114 ms, or 3–4 s when forty are opened at once on two cores. */
const DIAL_TIMEOUT_MS = 5_000;

/** Opens a stream to the engine inside a machine, through the host's engine. No port is opened. */
export type MachineDial = (machine: MachineId, signal: AbortSignal) => Promise<Duplex>;

export function createDial(host: Engine, clock: Clock): MachineDial {
  const gate = createGate(MAX_CONCURRENT_DIALS);
  return (machine, signal) =>
    gate(
      () =>
        withTimeout(clock, DIAL_TIMEOUT_MS, signal, (innerSignal) =>
          open(host, machine, innerSignal).catch(asUnreachable),
        ),
      signal,
    );
}

async function open(host: Engine, machine: MachineId, signal: AbortSignal): Promise<Duplex> {
  const command = ['docker', '--host=unix:///var/run/docker.sock', 'system', 'dial-stdio'];
  return createExecStream(await execIn(host, machine, command, signal));
}

/** Opens a TCP connection from a machine to an address, using `nc`, which forwarders also require. */
export async function dialPort(
  host: Engine,
  machine: MachineId,
  { address, port }: { readonly address: string; readonly port: number },
  signal: AbortSignal,
): Promise<Duplex> {
  return createExecStream(await execIn(host, machine, ['nc', address, String(port)], signal));
}

/**
 * The host's engine returns an error for a paused or stopped container. That error is not a response of the inner
 * engine, so the machine is reported as unreachable.
 */
function asUnreachable(error: unknown): never {
  if (error instanceof EngineError && error.status !== 404) throw new Error(error.message);
  throw error;
}
