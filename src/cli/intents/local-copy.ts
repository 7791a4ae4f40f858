import { once } from 'node:events';
import { connect } from 'node:net';
import { describeError } from '../../base/events.ts';
import { CliError } from '../../base/exit.ts';
import { createJsonLinesClient } from '../../base/json-lines.ts';
import type { PendingIntent } from '../../controller/store/inbox.ts';
import { ON_SERVER } from '../../model/commands.ts';
import { installedLayout } from '../../model/installed/layout.ts';
import {
  type CopyRequest,
  type CopyResponses,
  describeSubmitFailure,
  MAX_MESSAGE_BYTES,
} from '../../model/installed/protocol.ts';
import { printStderr } from '../command.ts';
import type { CliContext } from '../context.ts';

/** Sends one request to the copy of skep that is installed in `home` on this server. */
export async function callLocalCopy<Request extends CopyRequest>(
  home: string,
  request: Request,
  signal: AbortSignal,
): Promise<CopyResponses[Request['kind']]> {
  const client = createJsonLinesClient(async () => {
    const stream = connect(installedLayout(home).socket);
    await once(stream, 'connect', { signal }).catch((error) => {
      signal.throwIfAborted();
      throw new CliError(
        `The installed skep is not running on this server (${describeError(error)}). To see why: ${ON_SERVER.showControllerLog()}`,
      );
    });
    return stream;
  }, MAX_MESSAGE_BYTES);
  try {
    return (await client.call(request, signal)) as CopyResponses[Request['kind']];
  } finally {
    client.close();
  }
}

/** Returns once the intent is on the cluster record. Otherwise throws, and the intent does not run later. */
export async function submitToLocalCopy(home: string, pending: PendingIntent, context: CliContext): Promise<void> {
  if (pending.intent.kind === 'recover')
    printStderr(context, 'Making sure that no other copy of skep is leading. This can take a minute.');
  const result = await callLocalCopy(home, { kind: 'submit', ...pending }, context.signal).catch((error) => {
    if (error instanceof CliError) throw error;
    return { kind: 'unknown', reason: describeError(error) } as const;
  });
  if (result.kind !== 'accepted')
    throw new CliError(`${pending.cluster}: ${describeSubmitFailure(result, pending.cluster)}`);
}
