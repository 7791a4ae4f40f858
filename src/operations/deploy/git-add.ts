import { relative } from 'node:path';
import { realPathOf, repositoryOf } from '../../base/ask-git.ts';
import { groupedBy } from '../../base/grouped-by.ts';
import { ON_CONTROLLER_HOST } from '../../model/commands.ts';
import type { DeployPlan } from './deploy-plan.ts';
import { sourcePathOf } from './locate-project.ts';
import { editsLocalSpec } from './release/publish.ts';

/** The command that stages what a run has written. git refuses a path in another repository, so each has its own call. Null if it wrote nothing. */
export function gitAddOf(plan: DeployPlan, cwd: string): string | null {
  const { request, located, project, release } = plan;
  const rootOf = (path: string) => repositoryOf(realPathOf(path));
  const override = sourcePathOf(project, project.takeoverPath);
  const isOverrideVersioned = request.takeover && project.source !== project.home && rootOf(override) !== null;
  const written = release
    ? editsLocalSpec(plan, release)
      ? [located.file.path]
      : []
    : [located.file.path, project.home];
  const paths = [...written, ...(isOverrideVersioned ? [override] : [])];
  if (paths.length === 0) return null;
  const commands = [...groupedBy(paths, rootOf)].map(([root, group]) =>
    root === null || root === rootOf(cwd)
      ? ON_CONTROLLER_HOST.addFiles(group.map((path) => relative(cwd, path) || '.'))
      : ON_CONTROLLER_HOST.addFiles(
          group.map((path) => relative(root, realPathOf(path)) || '.'),
          relative(realPathOf(cwd), root),
        ),
  );
  return commands.join(' && ');
}
