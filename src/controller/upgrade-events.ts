import type { EventSink } from '../base/events.ts';
import type { ClusterStatus } from '../model/status/status.ts';

/** Emits the hold and the start of each major upgrade of a database. Its result is a finished request, SKP212. */
export function emitUpgradeEvents(sink: EventSink, before: ClusterStatus | undefined, after: ClusterStatus): void {
  for (const { name, because, alternativeChange } of after.stacks ?? []) {
    const previous = before?.stacks?.find((stack) => stack.name === name);
    if (alternativeChange !== undefined && alternativeChange !== previous?.alternativeChange)
      sink.emit('SKP220', { what: `stack ${name}: ${because}` });
  }
  for (const { service, upgrade } of after.backups ?? []) {
    const previous = before?.backups?.find((backup) => backup.service === service)?.upgrade;
    if (upgrade?.state === 'Running' && upgrade.at !== previous?.at)
      sink.emit('SKP221', { what: `upgrading ${service}: ${upgrade.message}` });
  }
}
