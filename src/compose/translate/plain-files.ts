import { LABEL } from '../../model/swarm/labels.ts';
import { isLocalFolder } from '../../model/swarm/local-data-item.ts';
import type { ComposeService, StackFile } from '../stack-file.ts';
import { isDeclaredDatabase, isJob } from './update-order.ts';

/** Applies the `plainFiles` of a stack's entry. Pure. */

interface WritableMount {
  /** The volume's key, or the path on the node, as `plainFiles` names it. */
  readonly source: string;
  readonly target: string;
}

/**
 * The mounts whose answers decide whether the service gets the label. Empty if no answer would change it: its file sets
 * the label, it is a database, or it is a job, which a new label would run again.
 */
export function answerableMountsOf(key: string, file: StackFile): readonly WritableMount[] {
  const service = file.services[key] ?? {};
  if (service.deploy?.labels?.[LABEL.plainFiles] !== undefined || isJob(service) || isDeclaredDatabase(service, file))
    return [];
  return (service.volumes ?? []).flatMap(({ type, source, target = '', read_only: isReadOnly }) =>
    source && !isReadOnly && (type === 'volume' || isLocalFolder(source)) ? { source, target } : [],
  );
}

/** Labels each service that writes only to plain files. A service label restarts no task. */
export function withPlainFiles(file: StackFile, answers: Readonly<Record<string, boolean>>): StackFile {
  const services = Object.entries(file.services).map(([key, service]): [string, ComposeService] => {
    const mounts = answerableMountsOf(key, file);
    if (mounts.length === 0 || !mounts.every(({ source }) => answers[source] === true)) return [key, service];
    const labels = { ...service.deploy?.labels, [LABEL.plainFiles]: 'true' };
    return [key, { ...service, deploy: { ...service.deploy, labels } }];
  });
  return { ...file, services: Object.fromEntries(services) };
}
