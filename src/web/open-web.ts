import { describeError } from '../base/events.ts';
import { SKEP } from '../model/commands.ts';
import type { WebAddress } from '../model/web-address.ts';
import { firstToken } from './access.ts';
import { createApp } from './app.ts';
import { tokenFile } from './authentication.tsx';
import type { WebDependencies } from './dependencies.ts';
import { linkWithToken, listen } from './listen.ts';

export interface Web {
  /** E.g. `http://127.0.0.1:7537/`. */
  readonly url: string;
  /** The URL with a token, printed to skep's terminal. Null if the token file has no `act` token. */
  readonly link: string | null;
  close(): Promise<void>;
}

/**
 * Serves the web UI and the API. Returns null if the address is in use or not permitted. Never throws, so that clusters
 * are still managed.
 */
export async function openWeb(address: WebAddress, dependencies: WebDependencies, user: string): Promise<Web | null> {
  const { sink, paths } = dependencies;
  try {
    const token = await firstToken(tokenFile(paths.state), user);
    const closed = new AbortController();
    const app = createApp(dependencies, undefined, closed.signal);
    const { url, close } = await listen(app, address, (error) => sink.emit('SKP503', { what: describeError(error) }));
    sink.emit('SKP502', { what: url });
    return {
      url,
      link: linkWithToken(url, token),
      close() {
        closed.abort();
        return close();
      },
    };
  } catch (error) {
    sink.emit('SKP503', { what: `${describeError(error)}; to use another address: ${SKEP.runWithWeb()}` });
    return null;
  }
}
