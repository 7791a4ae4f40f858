import type { StatusFile } from './status.ts';

/** Lists that every reader iterates. Checked without a schema, which would reject fields added by a newer skep. */
const LISTS = ['conditions', 'holds', 'warnings', 'complaints', 'pools', 'nodes', 'endpoints', 'drift', 'strangers'];
const MORE_LISTS = ['servicesBelowStrength', 'pendingTasks', 'history'];

/** Whether readers may rely on the file's structure. Any program may have written the files in a status directory. */
export function isStatusFile(value: unknown): value is StatusFile {
  if (!isObject(value) || value.kind !== 'ClusterStatus' || value.apiVersion !== 'skep/v1alpha1') return false;
  const { metadata, status } = value;
  if (!isObject(metadata) || typeof metadata.name !== 'string' || !isObject(status)) return false;
  if (typeof status.phase !== 'string' || typeof status.because !== 'string') return false;
  const { plan } = status;
  if (plan !== null && !(isObject(plan) && isList(plan.nextBatch))) return false;
  return [...LISTS, ...MORE_LISTS].every((list) => isList(status[list]));
}

const isObject = (value: unknown): value is Record<string, unknown> =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

const isList = (value: unknown): boolean => Array.isArray(value) && !value.includes(null);
