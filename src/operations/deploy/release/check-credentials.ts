import { basename, relative } from 'node:path';
import { realPathOf } from '../../../base/ask-git.ts';
import { badInput } from '../../../base/exit.ts';
import { diskEntries } from '../../../compose/project/entries.ts';
import type { ReadProject } from '../../../compose/read-project.ts';
import { isCredential } from '../../../compose/service-settings.ts';
import type { LocatedProject } from '../locate-project.ts';
import { valuesIn } from './env-edit.ts';
import { bytesIn } from './env-files.ts';
import { isBlank, type ProjectSecrets, type SecretInputs } from './secrets.ts';

/** Refuses the changes of a stored credential that are usually accidents, such as a pipeline's secret that is not set. */

type Inputs = SecretInputs & { readonly secrets: ProjectSecrets };

const EXAMPLE_NAME = /(^|[._-])(example|sample|template|dist)(?=\.|$)/;
/** As in `TOKEN_TTL=3600`, which only has the name of a credential. */
const PLAIN_SETTING = /^(\d+[a-z]?|true|false)$/i;

export function assertNotEmptied(project: LocatedProject, used: ReadProject, inputs: Inputs): void {
  const { request, secrets } = inputs;
  const show = (path: string): string => relative(project.home, path);
  for (const path of secrets.production.secrets.keys()) {
    const isUnnamed = secrets.edited.some((edit) => edit.path === path && !edit.isConfirmed);
    const emptied = request.isForced && !isUnnamed ? null : describeEmptied(path, project, used, inputs);
    if (emptied === null) continue;
    const lacking = [...secrets.production.others.keys()].map(show);
    const effect =
      lacking.length > 0
        ? `also removes these files of production, which this checkout lacks: ${lacking.join(', ')}`
        : 'removes nothing else in this run';
    throw badInput(
      `This run would empty ${emptied}. If you intend that, add ${isUnnamed ? `--secret ${show(path)} ` : ''}--force, which ${effect}. Nothing was written.`,
    );
  }
}

/** Null unless the run empties this stored file, or credentials in it. */
function describeEmptied(path: string, project: LocatedProject, used: ReadProject, { previous, secrets }: Inputs) {
  const { role = 'content', bytes } = secrets.production.secrets.get(path) ?? {};
  const next = project.read(path);
  if (!bytes || next.kind !== 'file') return null;
  const file = `production's ${relative(project.home, path)}`;
  if (isBlank(next.bytes, role) && !isBlank(bytes, role)) return file;
  const [before, after] = [bytes, next.bytes].map((one) => (role === 'env' ? valuesIn(one) : null));
  if (!before || !after) return null;
  // The plan has a better error for a variables file that is missing or invalid.
  const hasVariables = !project.env || (used.files.get(project.env)?.bytes && valuesIn(bytesIn(project, project.env)));
  const { variables, values } = used.project;
  /** Compose also substitutes an empty string for a variable that has left the variables file. */
  const isUnset = (name: string) =>
    hasVariables && variables.has(name) && !values[name] && previous?.project.values[name] === before[name];
  const names = Object.keys(before).filter(
    (name) => isCredential(name, before[name]?.trim()) && (after[name]?.trim() === '' || isUnset(name)),
  );
  return names.length > 0 ? `${names.join(', ')} of ${file}` : null;
}

/** An edit that nobody has named or confirmed may be a `cp .env.example .env`. */
export function assertNoExampleValues(project: LocatedProject, { secrets, tree }: Inputs): void {
  const root = realPathOf(project.source);
  const disk = { read: diskEntries(root) };
  for (const { path, variables } of secrets.edited.filter(({ isConfirmed }) => !isConfirmed)) {
    const bytes = bytesIn(project, path);
    const values = valuesIn(bytes) ?? {};
    const stored = valuesIn(secrets.production.secrets.get(path)?.bytes ?? Buffer.alloc(0)) ?? {};
    const credentials = variables.filter(
      (name) => isCredential(name, values[name]) || (values[name] && isCredential(name, stored[name])),
    );
    for (const example of [...tree.tracked].filter((one) => EXAMPLE_NAME.test(basename(one)))) {
      const content = bytesIn(disk, example);
      const known = Object.values(valuesIn(content) ?? {});
      const names = credentials.filter(
        (name) => known.includes(values[name] ?? '') && !PLAIN_SETTING.test(stored[name] || (values[name] ?? '')),
      );
      if (names.length === 0 && (variables.length > 0 || !content.equals(bytes))) continue;
      const file = relative(project.home, path);
      throw badInput(
        `Your ${file} has the same ${names.join(', ') || 'content'} as ${relative(root, example)}, which is in git, and would replace production's. To keep production's, move your file away, or run the command in a terminal without --yes. To send it anyway, add --secret ${file}. Nothing was written.`,
      );
    }
  }
}
