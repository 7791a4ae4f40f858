import { MAX_STDERR } from '../base/run-program.ts';
import { redactVariableValues } from '../docker/redact-values.ts';

/** Formats the Docker CLI's error output for users. Pure. */

const MAX_ERROR_LENGTH = 600;

/**
 * Returns Docker's error as one line. Truncates after redacting, because half a password would no longer match.
 * @param ran the result of the failed command
 * @param names the names of the services, which are never redacted
 */
export function describeDockerError(
  { stderrSummary, stderr = stderrSummary }: CommandOutput,
  values: Readonly<Record<string, string>> = {},
  names: readonly string[] = [],
): string {
  if (stderr.length >= MAX_STDERR) return 'docker failed, and its error output is too long to show';
  const lines = redactVariableValues(withRemediation(stderr), values, names)
    .split('\n')
    .flatMap((line) => line.trim() || []);
  const errors = lines.filter((line) => !LOGGED_WARNING.test(line));
  const text = (errors.length > 0 ? errors : lines).join('; ');
  // An error that quotes a long value names the field before it, and the reason after it.
  const half = MAX_ERROR_LENGTH / 2;
  return text.length > MAX_ERROR_LENGTH ? `${text.slice(0, half)}…${text.slice(1 - half)}` : text;
}

const LOGGED_WARNING = /^time=.* level=warning /;

interface CommandOutput {
  /** The last lines of output, joined into one. */
  readonly stderrSummary: string;
  readonly stderr?: string;
}

/** Adds remediation advice to Docker errors that lack it. */
export const withRemediation = (problem: string): string =>
  problem
    .replace(
      /failed to update (config|secret) (\S+): .*only updates to Labels are allowed.*/,
      'the content of $1 $2 changed, and Docker cannot update it: rename it, or omit `name:`',
    )
    .replace(
      /failed to update service (\S+): .*service mode change is not allowed.*/,
      'Docker cannot change the mode of $1: rename the service, or revert its `deploy.mode`',
    )
    // The engine's error quotes the whole value, and parts of it.
    .replace(
      /(?:Error response from daemon: )?(?:rpc error: .*? desc = )?expanding env failed: expanding env "([^="]*).*/,
      'Docker treats {{ in the value of $1 as a template: for a literal {{ write {{"{{"}}',
    )
    .replace(
      /.*(API version \S+ is not supported by this client|client version \S+ is too (?:new|old)).*/,
      '$& Install docker client 28, or 29.3 or later, on the host that runs skep',
    );
