import type { EngineView } from '../observed.ts';
import { LABEL } from '../swarm/labels.ts';
import type { ListedMember } from './seen-host.ts';

/**
 * Null: the declared version runs. For `28.5.2+dfsg4` a document has only the numbers, and may leave out the last
 * number.
 */
export function otherEngine({ version }: Pick<EngineView, 'version'>, wanted: string | null): string | null {
  const runs = /^[\d.]+/.exec(version)?.[0] ?? '';
  if (wanted === null || runs === wanted || runs.startsWith(`${wanted}.`)) return null;
  return `its engine is ${runs}, declared ${wanted}`;
}

/**
 * Whether skep drained the member to give it another engine. skep also has to finish that, even after a restart in
 * between.
 */
export const isInHand = (member: ListedMember | null): boolean =>
  member?.labels[LABEL.intent]?.startsWith('replace') ?? false;

/** What differs between a host's engine and the declared version. Null: nothing, or skep cannot tell. */
export function staleEngine(engine: EngineView | null, member: ListedMember | null, wanted: string): string | null {
  if (engine !== null) return otherEngine(engine, wanted);
  return isInHand(member) ? `its engine does not answer, declared ${wanted}` : null;
}
