import { readFile } from 'node:fs/promises';
import { resolve } from 'node:path';
import { LineCounter, parseDocument } from 'yaml';
import { badInput } from '../../base/exit.ts';
import { decodeText } from '../../base/text-file.ts';
import { settings } from '../../model/cluster-spec/cloud-schema.ts';
import { yamlProblem } from '../../model/yaml-problem.ts';

/** Reads a value for `spec.cloud.machine` from a YAML or JSON file. */
export async function readSettings(file: string, cwd: string): Promise<Readonly<Record<string, unknown>>> {
  const bytes = await readFile(resolve(cwd, file)).catch(({ code, message }: NodeJS.ErrnoException) => {
    throw badInput(`${file}: ${code === 'ENOENT' ? 'file not found' : message}`);
  });
  const lineCounter = new LineCounter();
  const document = parseDocument(decodeText(bytes), { lineCounter });
  const positionOf = (offset: number): string => {
    const { line, col } = lineCounter.linePos(offset);
    return `${file}:${line}:${col}`;
  };
  const [error] = document.errors;
  if (error) throw badInput(`${positionOf(error.pos[0])}: invalid YAML: ${yamlProblem(error)}`);
  const parsed = settings().safeParse(document.toJS() ?? {});
  if (parsed.success) return parsed.data;
  const path = parsed.error.issues[0]?.path ?? [];
  const node = document.getIn(path.slice(0, 1), true) as { readonly range?: readonly number[] } | undefined;
  const subject = path.length === 0 ? 'the settings' : path.join('.');
  throw badInput(
    `${positionOf(node?.range?.[0] ?? 0)}: ${subject}: expected strings, numbers, true, false or lists, as in spec.cloud.machine`,
  );
}
