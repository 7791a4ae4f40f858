import type { WebUser } from './access.ts';
import { Frame } from './parts.tsx';

interface TokenProps {
  readonly isWrong?: boolean;
  readonly depth: number;
  /** The page to open next, relative to the home page. */
  readonly next: string;
  /** Omitted if the user is not authenticated. */
  readonly asker?: WebUser;
  /** True if the browser has a token cookie, so logout is offered. */
  readonly isKept?: boolean;
}

/** The login page. It is public, so it reveals only the fleet's name. */
export const TokenPage = ({ isWrong = false, depth, next, asker, isKept = false }: TokenProps) => (
  <Frame title="Token" depth={depth}>
    <h1>Who are you?</h1>
    {isWrong && (
      <p class="banner warn" role="alert">
        This token is not known here.
      </p>
    )}
    {asker && (
      <p>
        {asker.name ? (
          <>
            You are <b>{asker.name}</b>
          </>
        ) : (
          'You are not identified'
        )}
        , and you may {asker.mayAct ? 'look and act' : 'look'} here.
      </p>
    )}
    <p>
      skep wrote a token into <code>web-token</code> in its state directory. Whoever has one may look, and act if it
      says so.
    </p>
    <form method="post" class="ask" action="token">
      <input type="hidden" name="next" value={next} />
      <label>
        Token
        <input name="token" type="password" required autocomplete="current-password" />
      </label>
      <div>
        <button type="submit" class="main">
          Go on
        </button>
      </div>
    </form>
    {isKept && (
      <form method="post" class="ask" action="token">
        <div>
          <button type="submit">Log out</button>
        </div>
      </form>
    )}
  </Frame>
);
