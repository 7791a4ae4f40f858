import { expect, it } from 'vitest';
import type { CliContext } from '../../../src/cli/context.ts';
import { withBusyLine } from '../../../src/cli/deploy/busy-line.ts';
import { lendTerminal } from '../../../src/report/output.ts';
import { createFakeClock } from '../../support/fake-clock.ts';

const ERASED = `\r${' '.repeat('Working (4 s)'.length)}\r`;
const TIMER = `\rWorking (4 s)${ERASED}`;

it.each([
  [true, `${TIMER}plan\nDeploy? y\nbuildx\n${TIMER}`],
  [false, 'plan\nDeploy? y\nbuildx\n'],
])('fills the silences of a command, on a terminal: %s, but not of a question or a build', async (isTTY, expected) => {
  const clock = createFakeClock();
  let screen = '';
  const output = { isTTY, write: (text: string) => (screen += text) };
  async function printLate(text: string): Promise<string> {
    await clock.sleep(10_000);
    return output.write(text);
  }
  const cli = { clock, stdout: output, stderr: output, ask: (question: string) => printLate(`${question} y\n`) };
  const command = withBusyLine(cli as unknown as CliContext, async (context) => {
    await clock.sleep(4_200);
    context.stdout.write('plan\n');
    await context.ask('Deploy?');
    await lendTerminal(context.stderr, () => printLate('buildx\n'));
    await clock.sleep(4_600);
  });
  await clock.step(60_000);
  await command;
  expect(screen).toBe(expected);
});
