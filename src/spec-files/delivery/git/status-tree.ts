import type { z } from 'zod';
import type { publishersSchema } from '../../../model/status/status-branch.ts';

type Publishers = z.output<typeof publishersSchema>;
/** File name → blob. */
type Files = ReadonlyMap<string, string>;

interface StatusTreeInputs {
  readonly own: Files;
  /** The names of those whose cluster is deleted. */
  readonly deleted: readonly string[];
  readonly publisher: Publishers[string];
  /** The files on the status branch, and their entries. */
  readonly published: Files;
  readonly publishers: Publishers;
  /** The status branch starts as a copy of the followed branch, whose files are no statuses. */
  readonly sourceFiles: readonly string[];
}

const INDEX = 'index.json';

/** The next content of the status branch. A controller replaces its own files, and removes only those. Pure. */
export function nextStatusTree({
  deleted,
  publisher,
  published,
  publishers,
  sourceFiles,
  ...inputs
}: StatusTreeInputs) {
  // The status of a deleted cluster stays for a day, although its spec may have moved to another controller's directory.
  const hasMoved = (name: string): boolean =>
    deleted.includes(name) && published.has(name) && (publishers[name] ?? publisher).id !== publisher.id;
  const own = new Map([...inputs.own].filter(([name]) => !hasMoved(name)));
  const others = [...published].filter(([name]) => {
    if (!/^[^_].*\.json$/.test(name) || name === INDEX || own.has(name)) return false;
    const entry = publishers[name];
    return entry ? entry.id !== publisher.id : !sourceFiles.includes(name);
  });
  // One controller's index would omit the clusters of the others.
  const files = new Map([...others, ...[...own].filter(([name]) => name !== INDEX || others.length === 0)]);
  const entries = [...files.keys()].sort().flatMap((name) => {
    const entry = own.has(name) ? publisher : publishers[name];
    return entry ? [[name, entry] as const] : [];
  });
  return { files, publishers: Object.fromEntries(entries) };
}
