import type { Invariant } from '../trace.ts';
import { deletionMarksOf, filesAt, listedAt } from './ownership.ts';

/** S15: a cluster is deleted, although its spec was not removed and no operator confirmed the deletion. */
export const S15: Invariant = (trace) =>
  deletionMarksOf(trace).flatMap((mark) => {
    const isConfirmed = mark.before?.record?.intents.some(({ kind }) => kind === 'confirm') === true;
    const isRemoved = filesAt(trace, listedAt(mark))?.removed.includes(mark.cluster) === true;
    if (isConfirmed || isRemoved) return [];
    return [{ invariant: 'S15', at: mark.at, why: `${mark.cluster}: it is deleted although its spec was not removed` }];
  });
