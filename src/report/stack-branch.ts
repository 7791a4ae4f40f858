import { SKEP } from '../model/commands.ts';
import { sentenceOf } from '../model/diagnosis.ts';
import { type Branch, branch } from './branch.ts';
import { type ShownStack, stateLabelOf } from './stacks.ts';
import { stepBranches } from './step-branches.ts';
import { plural } from './words.ts';

/** A stack in the status tree, with its hold and its warnings. All text must already be escaped. */
export function stackBranch(stack: ShownStack, cluster: string): Branch {
  const { name, state, because, cause = because, details, nextSteps, dataHold, sign, tone, notices = [] } = stack;
  const children = [...stepBranches('to resolve:', nextSteps), ...warningBranches(notices, cluster)];
  if (state !== 'Held')
    return branch(sign, `stack ${name}  ${stateLabelOf(stack)}`, sentenceOf({ cause, details }), tone, children);
  const causes = nextSteps && dataHold ? dataHold.problems : [cause];
  const facts = [...causes.map((text) => `why: ${text}`), ...(details ?? [])].map((text) => branch('', text));
  return branch(sign, `stack ${name}  ${state}`, '', tone, [...facts, ...children]);
}

/** A warning about the stack's files starts with its position in them. */
export const ABOUT_FILES = /^\S+:\d+(:\d+)?: /;
/** A project may have dozens, which `skep deploy` has already printed. */
const MAX_FILE_WARNINGS = 3;

function warningBranches(notices: readonly string[], cluster: string): Branch[] {
  const folded = notices.filter((text) => ABOUT_FILES.test(text)).slice(MAX_FILE_WARNINGS);
  const shown = notices.filter((text) => !folded.includes(text));
  const omitted = notices.length - shown.length;
  const summary = `${plural(omitted, 'more warning')} about its files: see ${SKEP.explain(cluster)}`;
  return [...shown.map((text) => branch('', text)), ...(omitted > 0 ? [branch('', summary, '', 'dim')] : [])];
}
