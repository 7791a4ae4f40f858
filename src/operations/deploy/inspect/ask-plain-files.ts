import { builderOf } from '../../../compose/built-images.ts';
import { answerableMountsOf } from '../../../compose/translate/plain-files.ts';
import type { DeployContext } from '../deploy-context.ts';
import type { DeployDraft } from '../deploy-plan.ts';
import { proposedEntryOf, translateDraft, withFields } from './proposed-stack.ts';

/**
 * Asks once about each volume that a built, routed or published service writes. skep cannot see whether two versions may
 * share its files, and a wrong guess corrupts a database, so there is no default and `--yes` answers nothing.
 */
export async function askPlainFiles(draft: DeployDraft, context: DeployContext): Promise<DeployDraft> {
  const { name, edition = 1, routes = [], plainFiles: before = {} } = proposedEntryOf(draft);
  if (!draft.request.isPrompted || edition < 2) return draft;
  const { file } = translateDraft(draft);
  const mounts = Object.entries(file.services).flatMap(([key, { ports = [] }]) => {
    const isBuilt = builderOf(draft.loaded, name, key) !== undefined;
    const isAsked = isBuilt || ports.length > 0 || routes.some(({ service }) => service === key);
    return isAsked ? answerableMountsOf(key, file).map((mount) => ({ ...mount, key })) : [];
  });
  const answers = new Map<string, boolean>();
  for (const { key, source, target } of mounts) {
    if (Object.hasOwn(before, source) || answers.has(source)) continue;
    const kind = source.startsWith('/') ? 'host directory' : 'volume';
    const reason = `${key} writes to the ${kind} ${source} at ${target}. If two versions may share its files, a failed release can leave the old one serving.`;
    const answer = await askYesOrNo(
      `${reason}\nDoes ${source} hold only plain files, such as uploads, and no SQLite or other database? [y/n] `,
      source,
      context,
    );
    if (answer === null) break;
    answers.set(source, answer);
  }
  return answers.size === 0 ? draft : withFields(draft, { plainFiles: { ...before, ...Object.fromEntries(answers) } });
}

/** Null without a terminal, and after an empty line, which Ctrl-C and Ctrl-D also give. */
async function askYesOrNo(question: string, source: string, context: DeployContext): Promise<boolean | null> {
  for (let prompt = question; ; prompt = `Answer y or n for ${source}, or press Enter to decide in a later run: `) {
    const answer = (await context.ask(prompt))?.trim();
    if (!answer) return null;
    if (/^(y(es)?|no?)$/i.test(answer)) return /^y/i.test(answer);
  }
}
