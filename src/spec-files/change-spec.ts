import { parse } from 'yaml';
import { badInput } from '../base/exit.ts';
import { countText, type PoolCount } from '../model/cluster-spec/pool-count.ts';
import type { ClusterSpec } from '../model/cluster-spec/schema.ts';
import { SKEP } from '../model/commands.ts';
import { yamlProblem } from '../model/yaml-problem.ts';
import { saveSpec } from './save-spec.ts';
import type { LocatedSpec } from './spec-files.ts';
import { documentSpans, type EditResult, setInText, valueIn } from './yaml-edit/yaml-text.ts';

/** `--set path=value`, with the value not yet parsed. */
export interface Assignment {
  readonly path: string;
  readonly value: string;
}

export interface SpecEdit {
  readonly path: string;
  readonly value: unknown;
}

export interface ChangeResult {
  readonly spec: ClusterSpec;
  /** For display, e.g. `clusters/demo.yaml: spec.workers[0].count 2 → 3`. */
  readonly lines: readonly string[];
}

/**
 * Parses `--set` values as YAML, so numbers, booleans, lists and quoted strings mean the same as in the file.
 * @param located the cluster spec to change, or undefined for a new one
 */
export function parseChanges(assignments: readonly Assignment[], located?: LocatedSpec): readonly SpecEdit[] {
  return assignments.map(({ path, value }) => {
    if (path === 'metadata.name' && located?.document.name)
      throw badInput(
        `${path} cannot change. To recreate the cluster under another name, run ${SKEP.create(value, located.file.path)}, then: ${SKEP.rm(located.document.name)}`,
      );
    if (path === 'metadata.name') throw badInput(`${path} is set by the first argument of create`);
    if (path === 'apiVersion' || path === 'kind') throw badInput(`${path} cannot be changed`);
    // YAML reads 29.10 as the number 29.1, and the shell removes the quotes that would prevent that.
    if (/^(spec\.)?engine\.version$/.test(path) && /^\d+\.\d+$/.test(value)) return { path, value };
    try {
      return { path, value: parse(value, { logLevel: 'error' }) as unknown };
    } catch (error) {
      throw badInput(`--set ${path}: the value is not valid YAML: ${yamlProblem(error as Error)}`);
    }
  });
}

/** Applies changes to the YAML document of cluster `name`. Preserves line endings. */
export function changeText(
  text: string,
  name: string,
  changes: readonly SpecEdit[],
): { text: string; edits: readonly EditResult[] } {
  const edits: EditResult[] = [];
  const usesCrlf = text.includes('\r\n') && !/(?<!\r)\n/.test(text);
  let current = usesCrlf ? text.replaceAll('\r\n', '\n') : text;
  for (const { path, value } of changes) {
    const span = documentSpans(current).find((candidate) => candidate.name === name);
    if (span === undefined) throw badInput(`cannot edit the spec of ${name}: metadata.name is not plain text`);
    const edited = setInText(current, span, path, value);
    edits.push(edited);
    current = edited.text;
  }
  return { text: usesCrlf ? current.replaceAll('\n', '\r\n') : current, edits };
}

/** Appends items to a list in the spec of cluster `name`, creating the list if necessary. */
export function appendTo(text: string, name: string, path: string, items: readonly unknown[]): string {
  const span = documentSpans(text).find((candidate) => candidate.name === name);
  const existing = span && valueIn(text, span, path);
  return changeText(text, name, [{ path, value: [...(Array.isArray(existing) ? existing : []), ...items] }]).text;
}

/** Edits a cluster spec in its file. Writes nothing if the result is invalid. */
export async function changeSpec({ file, document }: LocatedSpec, changes: readonly SpecEdit[]): Promise<ChangeResult> {
  const name = document.name ?? '';
  const { text, edits } = changeText(file.text, name, changes);
  const { path, shown } = file;
  const spec = await saveSpec({ path, shown, before: file.text, after: text, name });
  return {
    spec,
    lines: edits.map((edit) => `${shown}: ${edit.path} ${formatValue(edit.before)} → ${formatValue(edit.after)}`),
  };
}

const formatValue = (value: unknown): string => (value === undefined ? 'unset' : JSON.stringify(value));

/** The change that resizes a pool. If `pool` is null, resizes the first worker pool, adding one if there is none. */
export function sizeChange({ spec }: ClusterSpec, count: PoolCount, pool: string | null = null): SpecEdit {
  if (pool === 'managers') return { path: 'spec.managers.count', value: count };
  const names = spec.workers.map(({ name }) => name);
  const index = pool === null ? 0 : names.indexOf(pool);
  if (index < 0) throw badInput(`pool ${pool} does not exist (pools: ${['managers', ...names].join(', ')})`);
  if (names.length === 0) return { path: 'spec.workers', value: [{ name: 'default', count }] };
  return { path: `spec.workers[${index}].count`, value: count };
}

/**
 * Rejects a fixed count for an autoscaled pool. It would replace the range, which is rarely what an operator who needs
 * more nodes wants.
 */
export function assertNotAutoscaled(
  { metadata: { name }, spec }: ClusterSpec,
  count: number,
  pool: string | null = null,
): void {
  const workerPool = pool === null ? spec.workers[0] : spec.workers.find((candidate) => candidate.name === pool);
  if (!workerPool || typeof workerPool.count === 'number') return;
  throw badInput(
    `pool ${workerPool.name} is autoscaled (${countText(workerPool.count)}). To run at least ${count} temporarily: ${SKEP.scale(name, workerPool.name, count, '2h')}. To set a fixed count of ${count}: ${SKEP.update(name, `workers.${workerPool.name}.count`, count)}`,
  );
}
