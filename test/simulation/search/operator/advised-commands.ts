import { ON_SERVER, REMEDIATION_COMMANDS, SKEP } from '../../../../src/model/commands.ts';

/**
 * Runs a command, and lists the commands that its output advises, in order. An error is only text, but it takes each
 * command from the catalog, so this records what the catalog returns meanwhile.
 */
export async function withAdvisedCommands<T extends { readonly text: string }>(run: () => Promise<T>) {
  const built = new Set<string>();
  const originals = [SKEP, ON_SERVER, REMEDIATION_COMMANDS].map((catalog) => [catalog, { ...catalog }] as const);
  for (const [catalog, original] of originals)
    for (const [name, build] of Object.entries(original))
      Reflect.set(catalog, name, (...args: unknown[]) => {
        const command: string = Reflect.apply(build, null, args);
        built.add(command);
        return command;
      });
  const answer = await run().finally(() => {
    for (const [catalog, original] of originals) Object.assign(catalog, original);
  });
  // One command may be the beginning of another, so the longer ones claim their places first.
  let rest = answer.text;
  const places = [...built]
    .sort((a, b) => b.length - a.length)
    .flatMap((command) => {
      const at = rest.indexOf(command);
      rest = rest.replaceAll(command, ' '.repeat(command.length));
      return at < 0 ? [] : { command, at };
    });
  return { ...answer, advised: places.sort((a, b) => a.at - b.at).map(({ command }) => command) };
}
