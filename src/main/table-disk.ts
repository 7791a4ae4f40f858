import { basename, dirname } from 'node:path';
import type { DiskAccess } from '../controller/store/disk.ts';
import type { TableFiles } from '../providers/aws/table/files.ts';

/** Implements `DiskAccess` on a DynamoDB table. `/intents/x.json` maps to `x.json` in the folder `intents`. */
export function createTableDisk(files: TableFiles): DiskAccess {
  const folderOf = (path: string): string => path.replace(/^\//, '');
  async function readText(path: string): Promise<string> {
    const content = await files.read(folderOf(dirname(path)), basename(path));
    if (content === null) throw Object.assign(new Error(`no ${path} in the table`), { code: 'ENOENT' });
    return content;
  }
  const write = (path: string, content: string): Promise<void> =>
    files.write(folderOf(dirname(path)), basename(path), content, null);
  const remove = (path: string): Promise<void> => files.remove(folderOf(dirname(path)), basename(path), null);

  return {
    mkdir: async () => {},
    readdir: async (path) => [...(await files.all(folderOf(path))).keys()],
    readText,
    size: async (path) => Buffer.byteLength(await readText(path)),
    write,
    async rename(from, to) {
      await write(to, await readText(from));
      await remove(from);
    },
    remove,
    removeTemporaryFiles: async () => {},
  };
}
