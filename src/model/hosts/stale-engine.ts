import { compareVersions } from '../../base/versions.ts';
import type { EngineView } from '../observed.ts';
import { LABEL } from '../swarm/labels.ts';
import type { ListedMember } from './observed-host.ts';

/**
 * Describes a version mismatch, or returns null if the declared version is running. A spec gives only the numbers of
 * `28.5.2+dfsg4`, and may omit the last.
 */
export function engineVersionMismatch({ version }: Pick<EngineView, 'version'>, desired: string | null): string | null {
  const running = /^[\d.]+/.exec(version)?.[0] ?? '';
  if (desired === null || running === desired || running.startsWith(`${desired}.`)) return null;
  return `its engine is ${running}, declared ${desired}`;
}

/** Docker cannot be downgraded, so skep leaves such an engine on a host as it is. */
export const isNewerThanDeclared = (version: string, desired: string): boolean =>
  engineVersionMismatch({ version }, desired) !== null && compareVersions(version, desired) > 0;

/** Whether skep drained the member to change its engine. skep must finish that, even after a restart. */
export const isDrainedForUpgrade = (member: ListedMember | null): boolean =>
  member?.labels[LABEL.intent]?.startsWith('replace') ?? false;

/** Why a host's engine needs an upgrade. Null if it has the declared version or a newer one, or if that is unknown. */
export function staleEngine(engine: EngineView | null, member: ListedMember | null, desired: string): string | null {
  if (engine !== null)
    return isNewerThanDeclared(engine.version, desired) ? null : engineVersionMismatch(engine, desired);
  return isDrainedForUpgrade(member) ? `its engine is unreachable, declared ${desired}` : null;
}
