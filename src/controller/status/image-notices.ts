import { stackSubject } from '../../model/problems/subject.ts';
import { LOST_IMAGE_NOTICES } from '../../model/shipped-images.ts';
import type { Notice } from '../../model/status/status.ts';
import type { StatusInput } from './status-input.ts';

/** The built images that no node has. A notice stays while the nodes are listed again, so that its alert is not resolved. */
export function lostImageNotices({ plan, before }: StatusInput): readonly Notice[] {
  const previous = (before?.status.notices ?? []).filter(({ kind }) =>
    LOST_IMAGE_NOTICES.some((lost) => lost === kind),
  );
  if (!plan.stacks) return previous;
  return plan.stacks.flatMap(
    ({ name, lostImages }): readonly Notice[] =>
      lostImages?.map((notice) => ({ ...notice, subject: stackSubject(name) })) ??
      previous.filter(({ subject }) => subject?.name === name),
  );
}
