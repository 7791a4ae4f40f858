/** Finds the images that a Dockerfile uses. BuildKit validates the file, so an invalid line is skipped. Pure. */

interface Stage {
  readonly name: string | undefined;
  /** What its `FROM`, `COPY --from` and `RUN --mount` name: images, or other stages. */
  readonly sources: string[];
}

type Values = Readonly<Record<string, string>>;

/** The instructions, each on one line, without comments and heredocs. */
function instructionsOf(text: string): readonly string[] {
  const continuation = /^\uFEFF?(#.*\n)*?#\s*escape\s*=\s*`/i.test(text) ? /`\s*$/ : /\\\s*$/;
  const instructions: string[] = [];
  const terminators: string[] = [];
  let pending = '';
  for (const line of text.split(/\r?\n/)) {
    if (terminators.length > 0) {
      if (line.trim() === terminators[0]) terminators.shift();
    } else if (!/^\s*(#|$)/.test(line)) {
      pending += line.replace(continuation, '');
      if (continuation.test(line)) continue;
      instructions.push(pending.trim());
      const unquoted = pending.replace(/(?<!<<-?)("[^"]*"|'[^']*')/g, '');
      for (const [, word = ''] of unquoted.matchAll(/\s\d*<<-?["']?([^\s<"']+)/g)) terminators.push(word);
      pending = '';
    }
  }
  return instructions;
}

const expand = (word: string, values: Values): string =>
  word
    .replace(/["']/g, '')
    .replace(/\$(?:\{(\w+)(?::?([-+])([^}]*))?\}|(\w+))/g, (_, braced, operator, operand = '', bare) => {
      const value = values[braced ?? bare] ?? '';
      return operator === '+' ? value && operand : value || operand;
    });

function stagesOf(text: string, args: Values): readonly Stage[] {
  /** Only the arguments before the first `FROM` apply to the names of images. */
  const values: Record<string, string> = {};
  const stages: Stage[] = [];
  for (const instruction of instructionsOf(text)) {
    const [keyword = '', ...words] = instruction.split(/\s+/);
    const start = words.findIndex((word) => !word.startsWith('--'));
    const [image = '', , name] = words.slice(start);
    if (/^from$/i.test(keyword)) stages.push({ name: name?.toLowerCase(), sources: [expand(image, values)] });
    else if (/^arg$/i.test(keyword) && stages.length === 0)
      for (const [variable = '', fallback = ''] of words.map((word) => word.split(/=(.*)/)))
        values[variable] = args[variable] ?? expand(fallback, values);
    else if (/^(copy|run)$/i.test(keyword))
      for (const flag of words.slice(0, start))
        stages.at(-1)?.sources.push(...(/(?:^--|[=,])from=["']?([^,"']+)/.exec(flag)?.slice(1) ?? []));
  }
  return stages;
}

/**
 * The images that the target's stage needs, also through other stages. One with the name of a stage is left out,
 * because a context with that name would replace the whole stage.
 * @param target if omitted, the last stage
 */
export function imagesUsedBy(dockerfile: string, args: Values, target?: string): readonly string[] {
  const stages = stagesOf(dockerfile, args);
  const stageOf = (source: string) =>
    stages.find(({ name }, index) => name === source.toLowerCase() || String(index) === source);
  const needed = new Set([target ? stageOf(target) : stages.at(-1)]);
  const images = new Set<string>();
  for (const stage of needed)
    for (const source of stage?.sources ?? []) {
      const other = stageOf(source);
      if (other) needed.add(other);
      else images.add(source);
    }
  return [...images];
}
