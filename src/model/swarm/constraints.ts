import { MANAGERS } from '../ids.ts';
import { LABEL } from './labels.ts';
import type { Member } from './swarm-view.ts';

/** The node attributes that constraints can refer to. */
export type ConstrainedNode = Pick<
  Member,
  'id' | 'hostname' | 'address' | 'manager' | 'labels' | 'engineLabels' | 'platform'
>;

/**
 * Whether a node meets all of a service's constraints, as SwarmKit evaluates them (manager/constraint). Keys and values
 * are case-insensitive, but label names are case-sensitive. A missing label counts as empty, and an unknown key never
 * matches. `node.ip` is compared as a single address, so a range does not match.
 */
export function meetsConstraints(constraints: readonly string[], node: ConstrainedNode): boolean {
  return parseConstraints(constraints).every(({ key, value, isEqual }) => {
    const actual = nodeAttribute(key, node);
    return actual !== null && (actual.toLowerCase() === value) === isEqual;
  });
}

/** Whether a constraint on the role or on skep's pool label keeps a service off every manager. */
export function excludesManagers(constraints: readonly string[]): boolean {
  const ofManager = new Map([
    ['node.role', 'manager'],
    [NODE_LABEL + LABEL.pool, MANAGERS],
  ]);
  return parseConstraints(constraints).some(({ key, value, isEqual }) => {
    const actual = ofManager.get(key.toLowerCase());
    return actual !== undefined && (actual === value) !== isEqual;
  });
}

interface ParsedConstraint {
  readonly key: string;
  /** Lowercased. */
  readonly value: string;
  readonly isEqual: boolean;
}
/** Caches a service's parsed constraints, since every node is checked against them. */
const cache = new WeakMap<readonly string[], readonly ParsedConstraint[]>();

function parseConstraints(constraints: readonly string[]): readonly ParsedConstraint[] {
  const cached = cache.get(constraints);
  if (cached) return cached;
  const parsed = constraints.map((constraint): ParsedConstraint => {
    const isEqual = constraint.includes('==');
    const [key = '', value = ''] = splitOnce(constraint, isEqual ? '==' : '!=');
    return { key, value: value.toLowerCase(), isEqual };
  });
  cache.set(constraints, parsed);
  return parsed;
}

const NODE_LABEL = 'node.labels.';
const ENGINE_LABEL = 'engine.labels.';

/** The node's value for a key, or null for an unknown key. The role is the actual one, not the desired one. */
function nodeAttribute(key: string, node: ConstrainedNode): string | null {
  const lower = key.toLowerCase();
  if (lower.startsWith(NODE_LABEL)) return node.labels[key.slice(NODE_LABEL.length)] ?? '';
  if (lower.startsWith(ENGINE_LABEL)) return node.engineLabels[key.slice(ENGINE_LABEL.length)] ?? '';
  switch (lower) {
    case 'node.id':
      return node.id;
    case 'node.hostname':
      return node.hostname;
    case 'node.ip':
      return node.address ?? '';
    case 'node.role':
      return node.manager === null ? 'worker' : 'manager';
    case 'node.platform.os':
      return node.platform.os;
    case 'node.platform.arch':
      return node.platform.arch;
    default:
      return null;
  }
}

function splitOnce(text: string, separator: string): readonly [string, string] {
  const index = text.indexOf(separator);
  return index < 0 ? [text.trim(), ''] : [text.slice(0, index).trim(), text.slice(index + separator.length).trim()];
}
