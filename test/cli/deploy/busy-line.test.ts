import { expect, it } from 'vitest';
import type { CliContext } from '../../../src/cli/context.ts';
import { withBusyLine } from '../../../src/cli/deploy/busy-line.ts';
import { lendTerminal } from '../../../src/report/output.ts';
import { createFakeClock } from '../../support/fake-clock.ts';
import { createCliHarness, createOutput } from '../support/cli-context.ts';

const ERASED = `\r${' '.repeat('Working (4 s)'.length)}\r`;
const TIMER = `\rWorking (4 s)${ERASED}`;

it.each([
  [true, `${TIMER}plan\nDeploy? y\nbuildx\n${TIMER}`],
  [false, 'plan\nDeploy? y\nbuildx\n'],
])('fills the silences of a command, on a terminal: %s, but not of a question or a build', async (isTTY, expected) => {
  const clock = createFakeClock();
  let screen = '';
  const output = { isTTY, columns: () => 80, write: (text: string) => (screen += text) };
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

it('replaces a line of progress in place, cuts it to the window, and erases it before other output', async () => {
  const output = createOutput({ columns: 10, rows: 24 });
  const { context } = await createCliHarness({ stdout: output, stderr: output });
  await withBusyLine(context, async ({ stdout, stderr }) => {
    for (const line of ['Sending the image', 'Waiting', 'Waiting']) stderr.showProgress?.(line);
    stdout.write('done\n');
  });
  expect(output.text()).toBe('\rSending …\rWaiting  \r       \rdone\n');
});
