import type { Command } from 'commander';

/**
 * Converts the command's docker options back to docker arguments.
 * @param ours skep's own options, which are not passed on
 */
export function dockerFlags(command: Command, ours: readonly string[]): readonly string[] {
  return command.options
    .filter(({ long }) => long && !ours.includes(long))
    .flatMap((option) => {
      const given: unknown = command.getOptionValue(option.attributeName());
      if (given === undefined || given === false) return [];
      if (given === true) return [option.long ?? ''];
      return [given].flat().map((value) => `${option.long}=${value}`);
    });
}

/** Collects the values of a repeatable option. */
export const collectRepeated = (value: string, before: readonly string[] = []): readonly string[] => [...before, value];
