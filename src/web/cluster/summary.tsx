import type { Child } from 'hono/jsx';
import { countReadyNodes } from '../../model/status/count-ready-nodes.ts';
import type { ClusterStatus } from '../../model/status/status.ts';
import type { Tone } from '../../report/paint.ts';
import { SERVICE_STYLE, type ServiceRow } from '../../report/services.ts';
import { plural, styleOfNode, worst } from '../../report/words.ts';
import { Relative } from '../time.tsx';
import { backupStateOf } from './data-tables.tsx';
import { shownResultOf } from './deployments.tsx';

interface Tile {
  readonly title: string;
  /** The ID of the section with the details. */
  readonly anchor: string;
  readonly tone: Tone;
  readonly value: string;
  readonly detail: Child;
}

interface SummaryProps {
  readonly status: ClusterStatus;
  readonly rows: readonly ServiceRow[];
  /** This page's path, relative to the home page. */
  readonly here: string;
  readonly now: number;
}

/** The state of the cluster in up to four figures. */
export const Summary = ({ status, rows, here, now }: SummaryProps) => {
  const tiles = [servicesTile(rows), nodesTile(status), deploymentTile(status, now), backupsTile(status, now)];
  const shown = tiles.filter((tile) => tile !== null);
  if (shown.length < 2) return null;
  return (
    <ul class="summary" aria-label="Summary">
      {shown.map(({ title, anchor, tone, value, detail }) => (
        <li>
          <a href={`${here || './'}#${anchor}`}>
            <span class="quiet">{title}</span> <b class={tone}>{value}</b> <span class="quiet">{detail}</span>
          </a>
        </li>
      ))}
    </ul>
  );
};

function servicesTile(rows: readonly ServiceRow[]): Tile | null {
  if (rows.length === 0) return null;
  const count = (health: ServiceRow['health']): number => rows.filter((row) => row.health === health).length;
  const others = [...new Set(rows.map(({ health }) => health))].filter((health) => health !== 'Healthy');
  const detail = others.map((health) =>
    health === 'Job' ? plural(count(health), 'job') : `${count(health)} ${health.toLowerCase()}`,
  );
  return {
    title: 'Services',
    anchor: 'services',
    tone: worst(rows.map(({ health }) => SERVICE_STYLE[health].tone)),
    value: `${count('Healthy')} of ${rows.length - count('Job') - count('Stopped')} healthy`,
    detail:
      detail.join(', ') ||
      `${plural(
        rows.reduce((sum, { running }) => sum + running, 0),
        'task',
      )} running`,
  };
}

function nodesTile({ pools, nodes, managers, staleSince }: ClusterStatus): Tile | null {
  if (nodes.length === 0) return null;
  const ready = countReadyNodes(pools);
  const declared = pools.reduce((sum, pool) => sum + pool.declared, 0);
  const tones = nodes.map((node) => styleOfNode(node).tone);
  return {
    title: 'Nodes',
    anchor: 'nodes',
    tone: worst([...tones, staleSince || ready < declared ? 'warn' : 'good']),
    value: `${ready} of ${declared} ready`,
    detail: staleSince ? 'last known state' : managers && describeQuorum(managers),
  };
}

function describeQuorum({ members, margin, quorum, reachable }: NonNullable<ClusterStatus['managers']>): string {
  if (margin < 0) return `quorum lost: ${reachable} reachable, ${quorum} required`;
  return `${plural(members, 'manager')}, tolerates ${margin === 0 ? 'no failure' : plural(margin, 'failure')}`;
}

function deploymentTile({ deployments: [last] = [], stacks }: ClusterStatus, now: number): Tile | null {
  if (!last) return null;
  const { tone, label } = shownResultOf(last, stacks);
  return {
    title: 'Last deployment',
    anchor: 'deployments',
    tone,
    value: label,
    detail: (
      <>
        {last.stack}, <Relative at={last.startedAt} now={now} />
      </>
    ),
  };
}

function backupsTile({ backups = [] }: ClusterStatus, now: number): Tile | null {
  if (backups.length === 0) return null;
  const states = backups.map(backupStateOf);
  const [oldest] = backups.flatMap(({ lastGoodAt }) => lastGoodAt ?? []).sort();
  return {
    title: 'Backups',
    anchor: 'backups',
    tone: worst(states.map(({ tone }) => tone)),
    value: `${states.filter(({ tone }) => tone === 'good').length} of ${backups.length} good`,
    detail: oldest ? (
      <>
        oldest <Relative at={oldest} now={now} />
      </>
    ) : (
      'none completed yet'
    ),
  };
}
