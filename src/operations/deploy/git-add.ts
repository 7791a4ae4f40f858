import { relative } from 'node:path';
import { groupedBy } from '../../base/grouped-by.ts';
import { ON_CONTROLLER_HOST } from '../../model/commands.ts';
import { realPathOf, repositoryOf } from '../../spec-files/ask-git.ts';
import type { DeployPlan } from './deploy-plan.ts';
import { sourcePathOf } from './locate-project.ts';

/** The command that stages what a run has written. git refuses a path in another repository, so each has its own call. */
export function gitAddOf({ request, located, project }: DeployPlan, cwd: string): string {
  const rootOf = (path: string) => repositoryOf(realPathOf(path));
  const override = sourcePathOf(project, project.takeoverPath);
  const isOverrideVersioned = request.takeover && project.source !== project.home && rootOf(override) !== null;
  const paths = [located.file.path, project.home, ...(isOverrideVersioned ? [override] : [])];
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
