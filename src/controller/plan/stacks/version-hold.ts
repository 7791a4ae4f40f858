import { SKEP } from '../../../model/commands.ts';
import { pendingRequests } from '../../../model/data/requests.ts';
import { describePhase } from '../backups/outcome.ts';
import { type PendingChange, pendingChangesIn } from '../backups/version-changes.ts';
import { STACK_RECHECK_MS, type StackPlan, type StackSituation } from './verdict.ts';

/**
 * Holds a deployment that changes the major version of a database, which cannot read its files or converts them
 * irreversibly. The old version keeps running. Null if the deployment may start.
 */
export function versionHold({ observed, situation }: StackSituation, names: readonly string[]): StackPlan | null {
  const { operation, services = {} } = situation.record.backups ?? {};
  const isUpgrading = operation?.kind === 'restore' && operation.upgrade && names.includes(operation.service);
  // Until the new version is seen running, the operation may return to the old one.
  if (isUpgrading) return upgrading(`${operation.service} is changing its major version: ${describePhase(operation)}`);
  const undo = pendingRequests(situation.record).find(
    ({ ref, service }) => ref.kind === 'Undo' && names.includes(service) && services[service]?.aside?.setup,
  );
  if (undo) return upgrading(`the upgrade of ${undo.service} is about to be undone`);
  const pending = pendingChangesIn(observed, situation).filter(
    ({ service, change }) => names.includes(service.name) && change.decision?.action !== 'deploy',
  );
  const confirmed = pending.find(({ change }) => change.decision);
  if (confirmed)
    return upgrading(`the upgrade of ${confirmed.service.name} to ${confirmed.change.to} starts with a backup`);
  return pending[0] ? hold(pending[0], services[pending[0].service.name]?.aside?.setup) : null;
}

const upgrading = (because: string): StackPlan => ({ state: 'Deploying', because, recheckMs: STACK_RECHECK_MS });

/** @param replaced what the service ran before its last upgrade, if that can be undone */
function hold({ service, change, setup, obstacle, digests }: PendingChange, replaced: object | undefined): StackPlan {
  const { name } = service;
  const { from, to, failure, isDowngrade } = change;
  const cause = failure
    ? `the upgrade of ${name} from ${from} to ${to} failed: ${failure.why}`
    : `the files change the major version of ${name} from ${from} to ${to}`;
  const effect =
    to.startsWith('PostgreSQL') || isDowngrade
      ? `${to} cannot read the existing data`
      : 'it converts its files irreversibly';
  const asItIs = `to deploy the files as they are, although ${effect}, run ${SKEP.confirm('NAME', digests.deploy)}`;
  if (obstacle !== null) {
    // Without `change`, no command or page recommends the deployment that takes the database down.
    const undo =
      isDowngrade && replaced
        ? `; to undo the upgrade, and lose the writes since then, run ${SKEP.undoRestore('NAME', name)}`
        : '';
    return {
      state: 'Held',
      because: `${cause}; skep cannot convert the data: ${obstacle}${undo}; ${asItIs}`,
      alternativeChange: digests.deploy,
    };
  }
  const steps = setup ? `stop the database, and load a dump of its data into ${to}` : 'back it up, and then deploy';
  return {
    state: 'Held',
    because: `${cause}; ${failure ? 'correct that cause first; ' : ''}to ${steps}, run ${SKEP.confirm('NAME', digests.upgrade)}; ${asItIs}`,
    change: digests.upgrade,
    alternativeChange: digests.deploy,
  };
}
