import { type Command, InvalidArgumentError, type Option } from 'commander';

/** Flags that select one item to act on. A flag whose value is `<file>` needs no entry. */
const ITEM_FLAGS = [
  '--as-is',
  '--change',
  '--from-service',
  '--job',
  '--lost-node',
  '--node',
  '--observed',
  '--stack',
  '--upgrade',
];

const namesOneItem = ({ flags, long = '', parseArg }: Option): boolean =>
  parseArg === undefined && (flags.endsWith(' <file>') || ITEM_FLAGS.includes(long));

/**
 * Refuses a second value for a flag that names a file or an item. Commander keeps the last value, so the command would
 * succeed without the others. A flag that merges its values has its own parser, and is left alone.
 */
export function refuseRepeatedItems(command: Command): void {
  for (const option of command.options.filter(namesOneItem))
    option.argParser((value: string, previous: string | undefined) => {
      if (previous === undefined || previous === value) return value;
      throw new InvalidArgumentError(`${option.long} takes one value, and was already given ${previous}.`);
    });
}
