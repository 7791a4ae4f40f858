import type { DeployDraft, EntryFields } from '../deploy-plan.ts';
import { pathsFrom } from '../locate-project.ts';
import { observedServices } from '../observed-stack.ts';

/** A draft's stack as it would be deployed so far, and as it runs now. Pure. */

/** The whole entry, with the paths that `draft.translate` takes. */
export const proposedEntryOf = ({ project, entry }: DeployDraft) => ({
  ...project.existing,
  ...entry,
  name: project.name,
  ...pathsFrom(project.home, project),
  privateFiles: [],
});

/** @param fields in place of the draft's own */
export const translateDraft = (draft: DeployDraft, fields: EntryFields = {}) =>
  draft.translate({ ...proposedEntryOf(draft), ...fields });

export const withFields = (draft: DeployDraft, fields: EntryFields): DeployDraft => ({
  ...draft,
  entry: { ...draft.entry, ...fields },
});

/** Whether the swarm has the service. If the status does not show that, any service of an existing entry may run. */
export const mayBeRunning = ({ status, project }: DeployDraft, key: string): boolean =>
  observedServices(status)?.some(({ name }) => name === `${project.name}_${key}`) ?? project.existing !== undefined;
