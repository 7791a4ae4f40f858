import type { WebUser } from './access.ts';
import { Frame } from './parts.tsx';

interface TokenProps {
  /** Replaces the sentences about the controller's token file. */
  readonly hint: string | undefined;
  readonly isWrong?: boolean;
  readonly depth: number;
  /** The page to open next, relative to the home page. */
  readonly next: string;
  /** Omitted if the user is not authenticated. */
  readonly user?: WebUser;
  /** True if the browser has a token cookie, so logout is offered. */
  readonly hasCookie?: boolean;
}

/** The login page. It is public, so it reveals only the fleet's name. */
export const TokenPage = ({ hint, isWrong = false, depth, next, user, hasCookie = false }: TokenProps) => (
  <Frame title="Sign in" depth={depth}>
    <h1>Sign in</h1>
    {isWrong && (
      <p class="banner warn" role="alert">
        This token is not valid.
      </p>
    )}
    {user && (
      <p>
        {user.name ? (
          <>
            You are signed in as <b>{user.name}</b>
          </>
        ) : (
          'You are not identified'
        )}
        , with {user.mayAct ? 'read-write' : 'read-only'} access.
      </p>
    )}
    {hint ? (
      <p>{hint}</p>
    ) : (
      <p>
        skep wrote a token to <code>web-token</code> in its state directory. Every token grants read access, and tokens
        marked act also allow changes and show logs. If skep printed a link on your computer, open that link instead.
      </p>
    )}
    <form method="post" class="ask" action="token">
      <input type="hidden" name="next" value={next} />
      <label>
        Token
        <input name="token" type="password" required autocomplete="current-password" />
      </label>
      <div>
        <button type="submit" class="main">
          Sign in
        </button>
      </div>
    </form>
    {hasCookie && (
      <form method="post" class="ask" action="token">
        <div>
          <button type="submit">Sign out</button>
        </div>
      </form>
    )}
  </Frame>
);
