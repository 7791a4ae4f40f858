import type { Json, JsonMap } from '../template/json.ts';

type ParameterTree = Map<string, ParameterTree | string>;

/**
 * Parses the parameters of the AWS query protocol. For example, `Tags.member.1.Key=env` sets the key of the first tag.
 */
export function readQuery(body: string): JsonMap {
  const root: ParameterTree = new Map();
  for (const [name, value] of new URLSearchParams(body)) {
    const path = name.split('.').filter((part) => part !== 'member');
    const last = path.pop() ?? '';
    let inner = root;
    for (const part of path) {
      const known = inner.get(part);
      const next: ParameterTree = known instanceof Map ? known : new Map();
      inner.set(part, next);
      inner = next;
    }
    inner.set(last, value);
  }
  return mapOf(root);
}

const mapOf = (growing: ParameterTree): JsonMap =>
  Object.fromEntries(
    [...growing].map(([name, value]) => [name, typeof value === 'string' ? value : treeToJson(value)]),
  );

/** A node whose keys are all numeric is a list. */
function treeToJson(growing: ParameterTree): Json {
  const isList = growing.size > 0 && [...growing.keys()].every((name) => /^\d+$/.test(name));
  if (!isList) return mapOf(growing);
  const inOrder = [...growing].sort(([a], [b]) => Number(a) - Number(b));
  return inOrder.map(([, value]) => (typeof value === 'string' ? value : treeToJson(value)));
}
