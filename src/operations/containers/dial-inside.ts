import type { Duplex } from 'node:stream';
import type { Engine } from '../../docker/engine.ts';
import { execIn } from '../../docker/exec-in.ts';
import { createExecStream } from '../../docker/exec-stream.ts';

/**
 * Relays stdio to a port of the container that it runs in. Unlike nc, bash cannot half-close, so it closes the
 * connection when either side does.
 */
export const RELAY_SCRIPT = `
if command -v nc >/dev/null; then exec nc 127.0.0.1 "$0"; fi
if command -v bash >/dev/null; then exec bash --norc -c 'exec 3<>"/dev/tcp/127.0.0.1/$0" && { cat <&3 & cat <&0 >&3 & wait -n; kill %1 %2 2>/dev/null; }' "$0"; fi
echo 'its networks are internal, and its image has neither nc nor bash' >&2
`;

/**
 * Connects from inside a container, using a binary from its image, because the node cannot reach a container on
 * internal networks.
 */
export const dialInside = async (
  engine: Engine,
  container: string,
  port: number,
  signal: AbortSignal,
): Promise<Duplex> =>
  createExecStream(await execIn(engine, container, ['sh', '-c', RELAY_SCRIPT, String(port)], signal));
