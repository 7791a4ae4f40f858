import { type DiskAccess, realDisk } from '../../controller/store/disk.ts';
import { ignoreState } from '../../controller/store/ignore-in-git.ts';
import { ownerOf } from '../../controller/store/owner.ts';
import type { Paths } from '../../model/paths.ts';
import { readStatus } from '../../report/status-files.ts';
import type { CliContext } from '../context.ts';

/** Calls `use` with the location of the controller's inbox: the state directory or the DynamoDB table. */
export async function withInbox<T>(
  name: string,
  paths: Paths,
  context: CliContext,
  use: (directory: string, disk: DiskAccess) => Promise<T>,
): Promise<T> {
  if (paths.table === undefined) return use(paths.state, realDisk).finally(() => ignoreState(paths));
  const owner = await ownerOf(await readStatus(paths.status, name), paths, context);
  const shared = await context.sharedState(paths.table, owner, paths.instances?.[owner]?.region);
  try {
    return await use('/', shared.disk);
  } finally {
    await shared.close();
  }
}
