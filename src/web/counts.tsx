import { PROBLEM_REASONS } from '../model/problems/catalog.ts';
import type { IndexFile } from '../model/status/fleet-status.ts';
import { PHASES, type Phase } from '../model/status/status.ts';
import { type Headline, headlineFor } from '../report/headline.ts';
import { bySeverity, plural } from '../report/words.ts';
import { badgeOfRow, QUORUM_LOST } from './badge.ts';

type Row = IndexFile['clusters'][number];

/** A cluster with ready nodes and a problem is counted under that problem, not under Ready. */
export const STATES = [...new Set(['QuorumLost', ...PROBLEM_REASONS, ...PHASES] as const)];
export type State = (typeof STATES)[number];

export function stateOf(row: Row): State {
  if (badgeOfRow(row) === QUORUM_LOST) return 'QuorumLost';
  return row.phase === 'Ready' && row.problem ? row.problem.reason : row.phase;
}

const isPhase = (state: State): state is Phase => PHASES.some((phase) => phase === state);

function headlineOfState(state: State): Headline {
  if (state === 'QuorumLost') return QUORUM_LOST;
  return isPhase(state) ? headlineFor(state) : headlineFor('Ready', state);
}

export const labelOfState = (state: State): string => headlineOfState(state).label;

interface CountsQuery {
  readonly filter: string;
  readonly phase: State | null;
}

/** The number of clusters in each state, linked to a filtered list. */
export const Counts = ({ rows, query }: { readonly rows: readonly Row[]; readonly query: CountsQuery }) => {
  const nodes = rows.reduce((sum, { declared }) => sum + declared, 0);
  const ready = rows.reduce((sum, row) => sum + row.ready, 0);
  const counts = new Map<State, number>();
  for (const state of rows.map(stateOf)) counts.set(state, (counts.get(state) ?? 0) + 1);
  const phases = STATES.map((phase) => ({ phase, count: counts.get(phase) ?? 0 }))
    .filter(({ count }) => count > 0)
    .sort((a, b) => bySeverity(headlineOfState(a.phase).tone, headlineOfState(b.phase).tone));
  if (rows.length === 0) return null;
  return (
    <nav class="counts" aria-label="Clusters by phase">
      {phases.map(({ phase, count }) => {
        const { sign, tone } = headlineOfState(phase);
        const isSelected = phase === query.phase;
        const others = query.filter === '' ? [] : [`q=${encodeURIComponent(query.filter)}`];
        const queryString = [...others, ...(isSelected ? [] : [`phase=${phase}`])].join('&');
        return (
          <a
            class={tone}
            href={queryString === '' ? './' : `?${queryString}`}
            aria-current={isSelected ? 'true' : undefined}
          >
            <span aria-hidden="true">{sign}</span> <b>{count}</b> {labelOfState(phase)}
          </a>
        );
      })}
      <span class="quiet">
        {ready} of {plural(nodes, 'node')} ready
      </span>
    </nav>
  );
};
