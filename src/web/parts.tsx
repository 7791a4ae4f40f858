import { type Child, createContext, useContext } from 'hono/jsx';
import type { Branch } from '../report/branch.ts';
import type { Headline } from '../report/headline.ts';
import type { Tone } from '../report/paint.ts';
import type { RolloutProgress } from '../report/rollout.ts';
import { Timed } from './time.tsx';

/** What every page needs to know about its user. */
export interface Viewer {
  readonly mayAct: boolean;
  /** True if the user has a token, even a read-only one. */
  readonly byToken: boolean;
  /** ms since the epoch. */
  readonly now: number;
}

/** The fleet's name, or null. */
const Fleet = createContext<string | null>(null);

interface FrameProps {
  /** If omitted, the title is just the fleet's name. */
  readonly title?: string;
  /** The page's path depth below the home page. */
  readonly depth: number;
  /** Whether the page refreshes itself. */
  readonly live?: boolean;
  /** The search box's value. If omitted, the page has no search box. */
  readonly filter?: string;
  /** What the filter applies to. */
  readonly filters?: 'clusters' | 'services and nodes';
  /** Submitted in the URL along with the filter. */
  readonly phase?: string | null;
  /**
   * This page's path relative to the home page, for returning from the token page. Omitted on the token page itself.
   */
  readonly here?: string;
  readonly byToken?: boolean;
  /** Whether the page has a log viewer. */
  readonly hasLogs?: boolean;
  readonly children?: Child;
}

/** The layout shared by all pages. Links are relative to the home page, wherever a proxy mounts it. */
export const Frame = ({
  title,
  depth,
  live = false,
  filter,
  filters = 'clusters',
  phase,
  here,
  byToken = false,
  hasLogs = false,
  children,
}: FrameProps) => {
  const fleet = useContext(Fleet);
  // Browsers cache icons by URL.
  const icon = `web/icon.svg${fleet ? `?${encodeURIComponent(fleet)}` : ''}`;
  return (
    <html lang="en">
      <head>
        <meta charset="utf-8" />
        <meta name="viewport" content="width=device-width, initial-scale=1" />
        <meta name="color-scheme" content="light dark" />
        <base href={'../'.repeat(depth) || './'} />
        <title>{[title, fleet ?? 'skep'].filter(Boolean).join(' · ')}</title>
        <link rel="icon" href={icon} type="image/svg+xml" />
        <link rel="stylesheet" href="web/page.css" />
        <link rel="stylesheet" href="web/dashboard.css" />
        <link rel="stylesheet" href="web/cloudformation.css" />
        {live && <script type="module" src="web/page.js" />}
        {hasLogs && <script type="module" src="web/logs.js" />}
        {live && (
          <noscript>
            <meta http-equiv="refresh" content="10" />
          </noscript>
        )}
      </head>
      <body>
        <header>
          <a class="brand" href="./">
            <img src={icon} alt="" width="22" height="22" /> skep
            {fleet && <b>{fleet}</b>}
          </a>
          {filter !== undefined && (
            <search>
              <form>
                <input
                  type="search"
                  name="q"
                  value={filter}
                  placeholder={`Filter ${filters}`}
                  aria-label={`Filter ${filters}`}
                  title={`By ${filters === 'clusters' ? 'name, label, node, service or image' : 'name, image or state'}`}
                />
                {phase && <input type="hidden" name="phase" value={phase} />}
              </form>
            </search>
          )}
          {live && <p id="freshness" />}
          {here !== undefined && (
            <a class="quiet" href="history">
              History
            </a>
          )}
          {here !== undefined && (
            <a class="quiet" href={`token?next=${encodeURIComponent(here)}`}>
              {byToken ? 'Your token' : 'Enter a token to make changes'}
            </a>
          )}
        </header>
        {live && <p id="old" role="status" />}
        <main>{children}</main>
      </body>
    </html>
  );
};

export const NoControllerBanner = () => (
  <p class="banner warn">No controller is running: skep changes nothing, and this is the last known state.</p>
);

const Sign = ({ sign, tone }: { readonly sign: string; readonly tone: Tone }) => (
  <span class={`sign ${tone}`} aria-hidden="true">
    {sign}
  </span>
);

export const Badge = ({ of: { sign, tone, label } }: { readonly of: Headline }) => (
  <span class={`phase ${tone}`}>
    <span aria-hidden="true">{sign}</span> {label}
  </span>
);

/** A progress bar with its caption. */
export const Progress = ({ updated, declared, text }: Omit<RolloutProgress, 'changes'>) => (
  <p class="progress">
    <progress value={updated} max={declared} aria-label="Nodes up to date" /> {text}
  </p>
);

/** Renders the entries of a `skep status` tree. */
export const Branches = ({ of }: { readonly of: readonly Branch[] }) => (
  <ul class="branches">
    {of.map(({ sign, tone, head, tail, children }) => (
      <li>
        {sign !== '' && <Sign sign={sign} tone={tone} />}
        <div>
          <b class={tone}>{head}</b> <Timed text={tail} />
          {children.length > 0 && <Branches of={children} />}
        </div>
      </li>
    ))}
  </ul>
);

interface NoSuchPageProps {
  /** The requested path. */
  readonly path: string;
  readonly why: string;
  /** A cluster that may have existed, whose history is linked. */
  readonly cluster?: string;
}

/** The 404 page. */
export const NoSuchPage = ({ path, why, cluster }: NoSuchPageProps) => (
  <Frame depth={path.split('/').length - 2}>
    <h1>Page not found</h1>
    <p>
      {why} <a href="./">All clusters</a>
    </p>
    {cluster && (
      <p>
        <a href={`history?cluster=${cluster}`}>History of {cluster}</a>
      </p>
    )}
  </Frame>
);

export const htmlOf = (page: Child, { name = null }: { readonly name?: string | null } = {}): string =>
  `<!doctype html>${(<Fleet.Provider value={name}>{page}</Fleet.Provider>).toString()}`;
