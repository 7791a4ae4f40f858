import type { DatabaseSetup } from '../../model/data/version-change.ts';

/** The fields of a container spec that change with the major version of a database. */
interface DatabaseContainer {
  readonly Image?: string;
  readonly Env?: readonly string[] | null;
  readonly Mounts?:
    | readonly { readonly Source?: string; readonly Target: string; readonly ReadOnly?: boolean }[]
    | null;
}

const DATA_DIRECTORY = 'PGDATA=';

export function withDatabaseSetup<Container extends DatabaseContainer>(
  container: Container,
  { image, targets = {}, dataDirectory }: Pick<DatabaseSetup, 'image'> & Partial<DatabaseSetup>,
): Container {
  const Mounts = (container.Mounts ?? []).map((mount) =>
    mount.ReadOnly ? mount : { ...mount, Target: targets[mount.Source ?? ''] ?? mount.Target },
  );
  const Env = [
    ...(container.Env ?? []).filter((entry) => !entry.startsWith(DATA_DIRECTORY)),
    ...(dataDirectory === undefined ? [] : [`${DATA_DIRECTORY}${dataDirectory}`]),
  ];
  return { ...container, Image: image, Env, Mounts };
}
