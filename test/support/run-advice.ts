import { expect } from 'vitest';

/**
 * Takes a command out of what skep printed, and types it. `test/model/commands.test.ts` asks for such a test for each
 * command that skep may print.
 * @param command as `src/model/commands.ts` makes it: `ON_SERVER.startEngine()`
 * @param type runs a line in the shell in which people would type it, and fails when the line fails
 */
export async function runAdvice<T>(printed: string, command: string, type: (line: string) => Promise<T>): Promise<T> {
  // Lines are broken between words.
  expect(printed.replace(/\s+/g, ' ')).toContain(command);
  return type(command);
}
