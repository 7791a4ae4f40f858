import { expect } from 'vitest';
import type { NextStep } from '../../src/model/diagnosis.ts';

/**
 * Takes a command out of what skep printed, and types it. `test/model/commands.test.ts` asks for such a test for each
 * command that skep may print.
 * @param command as `src/model/commands.ts` makes it: `ON_SERVER.startEngine()`
 * @param type runs a line in the shell in which people would type it, and fails when the line fails
 */
export async function runAdvice<T>(
  printed: string | readonly NextStep[],
  command: string,
  type: (line: string) => Promise<T>,
): Promise<T> {
  // Lines are broken between words.
  if (typeof printed === 'string') expect(printed.replace(/\s+/g, ' ')).toContain(command);
  else expect(printed.map((step) => step.command)).toContain(command);
  return type(command);
}
