import { relative } from 'node:path';
import { badInput } from '../../base/exit.ts';
import type { DeployDraft } from './deploy-plan.ts';
import type { CopiedFile } from './project-copy.ts';

/** With `core.autocrlf`, git checks scripts out with CRLF, and Linux then cannot find their interpreter. Pure. */

/** Linux reads no more of a `#!` line. */
const MAX_SHEBANG_BYTES = 256;

const hasCrlfShebang = (bytes: Buffer): boolean => /^#!.*\r\n/.test(bytes.toString('latin1', 0, MAX_SHEBANG_BYTES));

/**
 * Throws if such a script would replace one that works. Returns a warning for each new one, which a service may still
 * pass to its interpreter.
 */
export function checkLineEndings({ project, running }: DeployDraft, files: readonly CopiedFile[]): readonly string[] {
  return files.flatMap(({ path, bytes }) => {
    const deployed = running?.files.get(path)?.bytes;
    if (!hasCrlfShebang(bytes) || (deployed && hasCrlfShebang(deployed))) return [];
    const problem = `${relative(project.home, path)}:1:${bytes.indexOf('\r') + 1}: the #! line ends in CRLF, so the nodes cannot execute this script. Save it with LF line endings. If git has converted it, add "* text=auto eol=lf" to .gitattributes, delete the script, and check it out again`;
    if (deployed) throw badInput(`${problem}. Nothing was written.`);
    return problem;
  });
}
