import { SKEP } from '../../../../model/commands.ts';
import type { ServiceBackupRecord } from '../../../../model/data/backups.ts';
import { pendingRequests } from '../../../../model/data/requests.ts';
import { commandStep, losingData, safestFirst } from '../../../../model/diagnosis.ts';
import { describePhase } from '../../backups/outcome.ts';
import { describeReplication } from '../../backups/upgrade-check.ts';
import { type PendingChange, pendingChangesIn } from '../../backups/version-changes.ts';
import { deploying, type StackPlan, type StackSituation } from '../stack-plan.ts';

/**
 * Holds a deployment that changes the major version of a database, which cannot read its files or converts them
 * irreversibly. The old version keeps running. While a confirmed upgrade or its undo is under way, the deployment waits
 * instead. Null if the deployment may start.
 */
export function versionHold({ observed, situation }: StackSituation, names: readonly string[]): StackPlan | null {
  const { operation, services = {} } = situation.record.backups ?? {};
  const isUpgrading = operation?.kind === 'restore' && operation.upgrade && names.includes(operation.service);
  // Until the new version is seen running, the operation may return to the old one.
  if (isUpgrading) return deploying(`${operation.service} is changing its major version: ${describePhase(operation)}`);
  const undo = pendingRequests(situation.record).find(
    ({ ref, service }) => ref.kind === 'Undo' && names.includes(service) && services[service]?.aside?.setup,
  );
  if (undo) return deploying(`the upgrade of ${undo.service} is about to be undone`);
  const pending = pendingChangesIn(observed, situation).filter(
    ({ service, change }) => names.includes(service.name) && change.decision?.action !== 'deploy',
  );
  const confirmed = pending.find(({ change }) => change.decision);
  if (confirmed)
    return deploying(
      `the upgrade of ${confirmed.service.name} to ${confirmed.change.to} starts with a ${confirmed.setup ? 'check' : 'backup'}`,
    );
  return pending[0] ? majorVersionHold(situation.record.cluster, pending[0], services[pending[0].service.name]) : null;
}

/**
 * The clauses to append to the hold about the check before a PostgreSQL upgrade: that it has not run, that it failed,
 * or which replication the upgrade drops. Empty if there is nothing to report.
 */
function describeCheck({ change }: PendingChange, entry: ServiceBackupRecord | undefined): string {
  const check = entry?.upgradeCheck?.hash === change.hash ? entry.upgradeCheck : undefined;
  if (!check) return '; its extensions, replication slots and subscriptions have not been checked yet';
  const dropped = describeReplication(check.replication);
  const problem =
    check.problem !== undefined && !change.failure
      ? `; its check failed, and the upgrade repeats it before it stops the database: ${check.problem}`
      : '';
  return `${problem}${dropped === null ? '' : `; the upgrade ${dropped}`}`;
}

/**
 * Builds the hold for a major version change, with the commands that upgrade the data or deploy without an upgrade.
 * If skep cannot convert the data, it offers no upgrade.
 */
function majorVersionHold(cluster: string, pending: PendingChange, entry: ServiceBackupRecord | undefined): StackPlan {
  const { service, change, setup, obstacle, digests } = pending;
  const { name } = service;
  const { from, to, failure, isDowngrade } = change;
  const cause = failure
    ? `the upgrade of ${name} from ${from} to ${to} failed: ${failure.why}`
    : `the files change the major version of ${name} from ${from} to ${to}`;
  const effect =
    to.startsWith('PostgreSQL') || isDowngrade
      ? `${to} cannot read the existing data`
      : 'it converts its files irreversibly';
  const asItIs = losingData(
    commandStep(`to deploy the files as they are, although ${effect}, run `, SKEP.confirmAsIs(cluster, digests.deploy)),
  );
  const revert = `to retain the data as it is, return the image to ${from}`;
  if (obstacle !== null) {
    // Without `change`, no command or page recommends the deployment that takes the database down.
    const undo =
      isDowngrade && entry?.aside?.setup
        ? losingData(
            commandStep('to undo the upgrade, and lose the writes since then, run ', SKEP.undoRestore(cluster, name)),
          )
        : null;
    return {
      state: 'Held',
      cause,
      details: [`skep cannot convert the data: ${obstacle}`],
      nextSteps: safestFirst(revert, undo, asItIs),
      alternativeChange: digests.deploy,
    };
  }
  const steps = setup ? `stop the database, and load a dump of its data into ${to}` : 'back it up, and then deploy';
  const upgrade = commandStep(
    `to ${failure ? 'try again once the cause is corrected' : steps}, run `,
    SKEP.confirmUpgrade(cluster, digests.upgrade),
  );
  return {
    state: 'Held',
    cause: `${cause}${setup ? describeCheck(pending, entry) : ''}`,
    nextSteps: safestFirst(revert, upgrade, asItIs),
    change: digests.upgrade,
    alternativeChange: digests.deploy,
  };
}
