import type { PluginTest, PluginTestFinding } from '../../model/plugin-test.ts';
import { type Paint, paintFor } from '../../report/paint.ts';
import { printable } from '../../report/printable.ts';
import { plural } from '../../report/words.ts';
import { print, say } from '../command.ts';
import type { CliContext } from '../context.ts';
import { EXIT } from '../exit.ts';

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
export async function testPlugin(trial: PluginTest, context: CliContext): Promise<number> {
  const { signal, stdout, env } = context;
  const findings: PluginTestFinding[] = [];
  const tell = (finding: PluginTestFinding): void => {
    findings.push(finding);
    print(context, lineOf(finding, paintFor(stdout, env)));
  };
  let left: readonly string[] = [];
  try {
    await trial.run(tell, signal).catch((error) => {
      if (!signal.aborted) throw error;
    });
  } finally {
    say(context, 'Removing test resources …');
    left = await trial.clean(AbortSignal.timeout(CLEANUP_TIMEOUT_MS));
  }
  for (const thing of left) say(context, printable(`These resources remain, and may incur charges: ${thing}`));
  if (left.length === 0) print(context, 'All test resources were removed.');
  const wrong = findings.filter(({ level }) => level === 'wrong').length;
  const skipped = findings.filter(({ level }) => level === 'skipped').length;
  if (signal.aborted) say(context, 'Interrupted.');
  else if (wrong > 0) print(context, `${plural(wrong, 'problem')}.`);
  else if (skipped > 0) print(context, `No problem was found, but ${plural(skipped, 'check')} could not run.`);
  else print(context, 'The plugin passed all checks.');
  return wrong > 0 || left.length > 0 || signal.aborted ? EXIT.trouble : EXIT.asWanted;
}
