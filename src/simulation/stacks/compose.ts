import { ok } from '../../base/result.ts';
import type { RenderedStack, Renderer } from '../../compose/render.ts';
import { desiredFrom, type RawServices, type StackFile } from '../../compose/stack-file.ts';

/**
 * Compose files whose content is encoded in their name, e.g. `web.3.bad.yaml`: service, version and kind. In
 * `web.3.plain.after-db.yaml`, web depends on db. A cluster spec and its stacks therefore change together, and a
 * trace shows which version was declared.
 */

const KINDS = {
  plain: {},
  /** Rolls back on failure. */
  safe: { update_config: { failure_action: 'rollback' } },
  /** Tasks fail to start. */
  broken: { labels: { 'skep.simulated': 'fails' } },
  /** Tasks fail to start, and Docker rolls back. */
  bad: { labels: { 'skep.simulated': 'fails' }, update_config: { failure_action: 'rollback' } },
  /** Nodes cannot pull the image. */
  unseen: { labels: { 'skep.simulated': 'no-image' }, update_config: { failure_action: 'rollback' } },
  job: { mode: 'replicated-job' },
  /** A job that fails, and that Docker does not retry. */
  flop: { mode: 'replicated-job', labels: { 'skep.simulated': 'fails' }, restart_policy: { condition: 'none' } },
  /** Exits successfully. */
  once: { restart_policy: { condition: 'none' } },
  /** Docker restarts a failed task only once. */
  frail: { restart_policy: { condition: 'on-failure', max_attempts: 1 } },
  /** Only two tasks fit on a node, so an autoscaled pool grows. */
  large: { resources: { reservations: { memory: '2G' } } },
  /** Has a volume. Versions alternate between placement on managers and on workers. */
  data: {},
  /** Has a volume and is pinned to its node. */
  home: { replicas: 1, labels: { 'skep.data': 'home' } },
  /** Like `home`, but all such services share one volume. */
  shared: { replicas: 1, labels: { 'skep.data': 'home' } },
  /** Like `home`, with file backups. */
  saved: { replicas: 1, labels: { 'skep.data': 'home', 'skep.backup': 'files' } },
  /** Like `saved`, but is stopped during the backup. */
  rested: { replicas: 1, labels: { 'skep.data': 'home', 'skep.backup': 'stop' } },
} as const;

export type SimulatedServiceKind = keyof typeof KINDS;

export const composeName = (service: string, version: number, kind: SimulatedServiceKind): string =>
  `${service}.${version}.${kind}.yaml`;

/** `skep simulate` passes the content in place of the name. */
export function fileOf(names: readonly string[]): StackFile {
  if (names[0]?.startsWith('{')) return JSON.parse(names[0]) as StackFile;
  const services = names.map((name) => {
    const [service = '', version = '1', kind = 'plain', suffix = ''] = name.split('.');
    const dependencies = suffix.startsWith('after-') && { depends_on: [suffix.slice('after-'.length)] };
    const replicas = 1 + (Number(version) % 3);
    const placement = { constraints: [`node.role==${Number(version) % 2 === 0 ? 'manager' : 'worker'}`] };
    const data = ['data', 'home', 'shared', 'saved', 'rested'].includes(kind) && {
      volumes: [{ type: 'volume', source: kind === 'shared' ? kind : service, target: '/data' }],
    };
    const deploy = { replicas, ...KINDS[kind as SimulatedServiceKind], ...(kind === 'data' && { placement }) };
    return [service, { image: `${service}:${version}`, ...data, ...dependencies, deploy }] as const;
  });
  return { services: Object.fromEntries(services) };
}

/** Every reconciliation and several invariants ask for the same few files. */
const renderCache = new Map<string, RenderedStack>();
const MAX_CACHED = 200;

export function renderedOf(name: string, compose: readonly string[]): RenderedStack {
  const key = [name, ...compose].join('\n');
  const cached = renderCache.get(key);
  if (cached) return cached;
  if (renderCache.size >= MAX_CACHED) renderCache.clear();
  // A translated project also has its services as they were written.
  const { written, ...file }: StackFile & { readonly written?: RawServices } = fileOf(compose);
  const rendered = { file, desired: desiredFrom(name, file, written), notices: [], values: {} };
  renderCache.set(key, rendered);
  return rendered;
}

/** Renders these compose files without file I/O. */
export const generatedComposeRenderer: Renderer = {
  render: async (_key, { name, compose }) => ok(renderedOf(name, compose)),
  changed: async () => [],
  forget() {},
};
