import { type Child, createContext, useContext } from 'hono/jsx';
import type { Branch } from '../report/branch.ts';
import type { Headline } from '../report/headline.ts';
import type { Tone } from '../report/paint.ts';
import type { Rollout } from '../report/rollout.ts';
import { Sentence } from './sentence.tsx';

/** What every page needs to know of its user. */
export interface Viewer {
  readonly mayAct: boolean;
  /** Has a token, perhaps one that may only look. */
  readonly byToken: boolean;
  /** ms since the epoch. */
  readonly now: number;
}

/** Name of the fleet. Null: it has none. */
const Fleet = createContext<string | null>(null);

interface FrameProps {
  /** Left out: the page is only that of the fleet. */
  readonly title?: string;
  /** How many steps the page lies below the first one. */
  readonly depth: number;
  /** The page renews itself. */
  readonly live?: boolean;
  /** What its search box has. Left out: the page has none. */
  readonly filter?: string;
  /** What the filter is for. */
  readonly filters?: 'clusters' | 'nodes';
  /** Goes with the filter into the address. */
  readonly phase?: string | null;
  /** The path of this page below the first one, to return here from the token page. Left out: this is the token page. */
  readonly here?: string;
  readonly byToken?: boolean;
  readonly children?: Child;
}

/** The same head and foot for every page. All links begin at the first page, wherever a proxy puts that. */
export const Frame = ({
  title,
  depth,
  live = false,
  filter,
  filters = 'clusters',
  phase,
  here,
  byToken = false,
  children,
}: FrameProps) => {
  const fleet = useContext(Fleet);
  // A browser keeps an icon by its address.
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
        {live && <script type="module" src="web/page.js" />}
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
                  title={`By ${filters === 'clusters' ? 'name, label, node, service or image' : 'name, service, image or state'}`}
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
              {byToken ? 'Your token' : 'Enter a token to act'}
            </a>
          )}
        </header>
        {live && <p id="old" role="status" />}
        <main>{children}</main>
      </body>
    </html>
  );
};

export const Sign = ({ sign, tone }: { readonly sign: string; readonly tone: Tone }) => (
  <span class={`sign ${tone}`} aria-hidden="true">
    {sign}
  </span>
);

export const Badge = ({ of: { sign, tone, label } }: { readonly of: Headline }) => (
  <span class={`phase ${tone}`}>
    <span aria-hidden="true">{sign}</span> {label}
  </span>
);

/** A bar with its sentence. */
export const Progress = ({ renewed, declared, text }: Omit<Rollout, 'changes'>) => (
  <p class="progress">
    <progress value={renewed} max={declared} aria-label="Nodes renewed" /> {text}
  </p>
);

/** The entries of a tree of `skep status`. */
export const Branches = ({ of }: { readonly of: readonly Branch[] }) => (
  <ul class="branches">
    {of.map(({ sign, tone, head, tail, children }) => (
      <li>
        {sign !== '' && <Sign sign={sign} tone={tone} />}
        <div>
          <b class={tone}>{head}</b> <Sentence text={tail} />
          {children.length > 0 && <Branches of={children} />}
        </div>
      </li>
    ))}
  </ul>
);

interface NoSuchPageProps {
  /** What was asked for. */
  readonly path: string;
  readonly why: string;
  /** A cluster that may have been here. */
  readonly cluster?: string;
}

/** With a way back. */
export const NoSuchPage = ({ path, why, cluster }: NoSuchPageProps) => (
  <Frame depth={path.split('/').length - 2}>
    <h1>There is no such page</h1>
    <p>
      {why} <a href="./">All clusters</a>
    </p>
    {cluster && (
      <p>
        <a href={`history?cluster=${cluster}`}>What happened to {cluster}</a>
      </p>
    )}
  </Frame>
);

export const htmlOf = (page: Child, { name = null }: { readonly name?: string | null } = {}): string =>
  `<!doctype html>${(<Fleet.Provider value={name}>{page}</Fleet.Provider>).toString()}`;
