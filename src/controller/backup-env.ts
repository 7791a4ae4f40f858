import { fail, ok, type Result } from '../base/result.ts';
import { composeValue, type EnvAssignment, EnvFileError, envAssignments, type Position } from '../compose/env-file.ts';
import { nearest } from '../model/cluster-spec/suggest.ts';
import type { SpecValidationError } from '../model/validation-error.ts';

/**
 * Parses the file that `spec.backups.env` names. Pure. Messages never contain a value.
 *
 * RESTIC_PASSWORD is taken as written, because restic accepts any password for a new repository: an altered one is only
 * noticed when the user's own copy fails to open it. All other variables follow the Compose syntax, as in skep 0.6, so
 * existing files keep working. A value that this syntax changes gets a warning.
 */

export interface BackupEnv {
  readonly env: Readonly<Record<string, string>>;
  /** See `BackupRepository`. */
  readonly legacyPassword?: string;
  readonly warnings: readonly SpecValidationError[];
}

const PASSWORD = 'RESTIC_PASSWORD';
const KEY_PAIRS = [
  ['AWS_ACCESS_KEY_ID', 'AWS_SECRET_ACCESS_KEY'],
  ['RESTIC_REST_USERNAME', 'RESTIC_REST_PASSWORD'],
] as const;
const KNOWN_VARIABLES: readonly string[] = [PASSWORD, ...KEY_PAIRS.flat()];
const START: Position = { line: 1, column: 1 };

/** A value that consists of one variable reference. */
const REFERENCE = /^\$(?:(\w+)|\{(\w+)\})$/;

export function parseBackupEnv(bytes: Buffer, path: string): Result<BackupEnv, SpecValidationError> {
  try {
    return ok(interpret([...envAssignments(bytes, path)], path));
  } catch (error) {
    if (error instanceof EnvFileError) return fail({ path, ...error.position, message: error.reason });
    return fail({ path, ...START, message: 'the file is not UTF-8 text, or contains a zero byte' });
  }
}

function interpret(assignments: readonly EnvAssignment[], path: string): BackupEnv {
  const warnings: SpecValidationError[] = [];
  const warn = (position: Position, message: string) => warnings.push({ path, ...position, message });
  const composed: Record<string, string> = Object.create(null);
  const literal = new Map<string, string>();
  for (const assignment of assignments) {
    const { name, rawValue, quote, valueAt } = assignment;
    const [, bare, braced] = (quote === "'" ? null : REFERENCE.exec(rawValue)) ?? [];
    const referenced = literal.get(bare ?? braced ?? '');
    if (name === PASSWORD && braced && referenced === undefined)
      throw new EnvFileError(path, valueAt, `${name} refers to a variable that is not defined earlier in this file`);
    const value =
      name === PASSWORD ? legacyValue(assignment, composed, path) : composeValue(assignment, composed, path);
    composed[name] = value;
    literal.set(name, referenced ?? rawValue);
    if (value === literal.get(name)) continue;
    if (name !== PASSWORD) warn(valueAt, alteredValueWarning(name));
    else if (value !== '') warn(valueAt, AMBIGUOUS_PASSWORD_WARNING);
  }
  const password = literal.get(PASSWORD);
  if (!password) throw missingPasswordError(assignments, path);
  for (const { name, nameAt } of assignments) {
    const suggestion = KNOWN_VARIABLES.includes(name) ? null : nearest(name, KNOWN_VARIABLES);
    const counterpart = KEY_PAIRS.find((pair) => pair.some((key) => key === name))?.find((key) => key !== name);
    if (suggestion) warn(nameAt, `restic does not read ${name} (did you mean ${suggestion}?)`);
    if (counterpart && !composed[counterpart]) warn(nameAt, `${name} requires ${counterpart}, which is not set`);
    if (name === 'RESTIC_REPOSITORY') warn(nameAt, `${name} is ignored: the repository is spec.backups.to`);
  }
  const legacyPassword = composed[PASSWORD];
  return {
    env: { ...composed, [PASSWORD]: password },
    ...(legacyPassword && legacyPassword !== password && { legacyPassword }),
    warnings,
  };
}

/** The password that skep 0.6 passed to restic. Empty if that version rejected the value. */
function legacyValue(assignment: EnvAssignment, values: BackupEnv['env'], path: string): string {
  try {
    return composeValue(assignment, values, path);
  } catch {
    return '';
  }
}

function missingPasswordError(assignments: readonly EnvAssignment[], path: string): EnvFileError {
  const empty = assignments.findLast(({ name }) => name === PASSWORD);
  if (empty) return new EnvFileError(path, empty.valueAt, `${PASSWORD} is empty`);
  const typo = assignments.find(({ name }) => nearest(name, [PASSWORD]) !== null);
  const hint = typo ? ` (found ${typo.name})` : '';
  return new EnvFileError(path, typo?.nameAt ?? START, `${PASSWORD} is required${hint}`);
}

const AMBIGUOUS_PASSWORD_WARNING = `${PASSWORD} is used exactly as written, including any $, backslash or " #". skep 0.6 interpolated those, and repositories that it created still open. Put the password in single quotes to remove the ambiguity`;

const alteredValueWarning = (name: string): string =>
  `${name} is not used as written: $$ becomes $, variables and backslash escapes are expanded, and " #" starts a comment. Write the exact value in single quotes`;
