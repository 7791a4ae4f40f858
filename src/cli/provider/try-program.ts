import { EXIT } from '../../base/exit.ts';
import type { PluginTest, PluginTestFinding } from '../../model/plugin-test.ts';
import { type Paint, paintFor } from '../../report/paint.ts';
import { printable } from '../../report/printable.ts';
import { plural } from '../../report/words.ts';
import { print, printStderr } from '../command.ts';
import type { CliContext } from '../context.ts';

/** Time limit for the cleanup. After Ctrl-C, the user is waiting for it. */
const CLEANUP_TIMEOUT_MS = 600_000;

const LEVEL_STYLE = {
  good: { sign: '✓', tone: 'good' },
  wrong: { sign: '✗', tone: 'bad' },
  skipped: { sign: '!', tone: 'warn' },
} as const;

function lineOf({ check, level, saw }: PluginTestFinding, paint: Paint): string {
  const { sign, tone } = LEVEL_STYLE[level];
  return paint(tone, printable(`${sign} ${check}${saw === null ? '' : `: ${saw}`}`));
}

/** Runs the plugin's conformance test and deletes what it created, even after Ctrl-C. */
export async function testPlugin(suite: PluginTest, context: CliContext): Promise<number> {
  const { signal, stdout, env } = context;
  const findings: PluginTestFinding[] = [];
  const onFinding = (finding: PluginTestFinding): void => {
    findings.push(finding);
    print(context, lineOf(finding, paintFor(stdout, env)));
  };
  let leftovers: readonly string[] = [];
  try {
    await suite.run(onFinding, signal).catch((error) => {
      if (!signal.aborted) throw error;
    });
  } finally {
    printStderr(context, 'Removing test resources …');
    leftovers = await suite.clean(AbortSignal.timeout(CLEANUP_TIMEOUT_MS));
  }
  for (const resource of leftovers)
    printStderr(context, printable(`These resources remain, and may incur charges: ${resource}`));
  if (leftovers.length === 0) print(context, 'All test resources were removed.');
  const failures = findings.filter(({ level }) => level === 'wrong').length;
  const skipped = findings.filter(({ level }) => level === 'skipped').length;
  if (signal.aborted) printStderr(context, 'Interrupted.');
  else if (failures > 0) print(context, `${plural(failures, 'problem')}.`);
  else if (skipped > 0) print(context, `No problem was found, but ${plural(skipped, 'check')} could not run.`);
  else print(context, 'The plugin passed all checks.');
  return failures > 0 || leftovers.length > 0 || signal.aborted ? EXIT.failure : EXIT.success;
}
