import { readFile } from 'node:fs/promises';
import { resolve } from 'node:path';
import { isOutsideLink, linkedValueRedactor, outsideLinkWarning } from '../base/outside-link.ts';
import { ok } from '../base/result.ts';
import { decodeText } from '../base/text-file.ts';
import type { StackDeclaration } from '../model/cluster-spec/stacks-schema.ts';
import type { StackFilesResult } from '../model/stack.ts';
import type { RenderedStack } from './rendered-stack.ts';
import { TRANSIENT_ERRORS } from './stack-config.ts';

/**
 * Warns about each link that leaves the checkout, hides its values in an error, and lists the services whose image
 * comes from it.
 * @param paths the files that rendering has read
 */
export async function withOutsideLinks(
  result: StackFilesResult<RenderedStack>,
  stack: StackDeclaration,
  { root, directory, paths }: { readonly root: string; readonly directory: string; readonly paths: readonly string[] },
): Promise<StackFilesResult<RenderedStack>> {
  // The other format refuses such a link.
  const links = stack.format === 'Compose' ? [] : paths.filter((path) => isOutsideLink(root, path));
  if (links.length === 0) return result;
  if (!result.ok) {
    if (TRANSIENT_ERRORS.includes(result.problem)) return result;
    const contents = await Promise.all(links.map((path) => readFile(path).then(decodeText, () => '')));
    return { ...result, problem: linkedValueRedactor(contents, [stack.name])(result.problem) };
  }
  const isLinked = (path: string | null): boolean => path !== null && links.includes(resolve(directory, path));
  const { desired, notices } = result.value;
  return ok({
    ...result.value,
    notices: [...links.map((path) => outsideLinkWarning(root, path)), ...notices],
    linkedServices: desired.services.flatMap(({ name, image, fields }) =>
      stack.compose.some(isLinked) || (isLinked(stack.env) && fields?.image !== image) ? name : [],
    ),
  });
}
