import { CliError } from '../../base/exit.ts';
import { changeDigestOf, removalSubjectOf } from '../../controller/plan/confirmation.ts';
import { describeDuration } from '../../model/cluster-spec/duration.ts';
import { SKEP } from '../../model/commands.ts';
import { specHashOf } from '../../model/desired.ts';
import type { Paths } from '../../model/paths.ts';
import type { ClusterStatus } from '../../model/status/status.ts';
import { predatesPush } from '../../operations/wait/evaluate-wait.ts';
import { isAlive, readController, readStatus } from '../../report/status-files.ts';
import { specIn } from '../../spec-files/delivery/cluster-files.ts';
import { entryIn } from '../../spec-files/delivery/releases.ts';
import type { Push } from '../../spec-files/delivery/remove-entry.ts';
import type { LocatedSpec } from '../../spec-files/spec-files.ts';
import type { CliContext } from '../context.ts';
import { printTimed } from '../wait/wait-for.ts';
import type { RemovalAccess } from './removal-access.ts';

const TIMEOUT_MS = 10 * 60_000;
const POLL_MS = 1_000;

export const servicesOf = (stack: string, { services = [] }: ClusterStatus): readonly string[] =>
  services.flatMap((service) => (service.stack === stack ? service.name : []));

interface Removal {
  readonly stack: string;
  /** The controller's spec, which lacks the entry. */
  readonly sent: LocatedSpec;
  /** A status from before the stack's first release has the same spec, so only this shows that a status is current. */
  readonly push: Push;
  /** The controller had stopped managing the stack before this command. A later `deletionPolicy` does not remove such a stack. */
  readonly wasRetained: boolean;
}

/** Takes the step that `deletionPolicy` leaves to an operator, and resolves once the status shows no service of the stack. */
export async function awaitRemoval(removal: Removal, access: RemovalAccess, paths: Paths, context: CliContext) {
  const cluster = removal.sent.document.name ?? '';
  try {
    await follow(removal, access, paths, context);
  } catch (error) {
    if (!(error instanceof CliError) && !context.signal.aborted) throw error;
    const cause = context.signal.aborted ? 'Interrupted.' : (error as CliError).message;
    throw new CliError(
      `The removal of ${removal.stack} is not complete. ${cause}\nTo continue it: ${SKEP.pushWithoutStack(cluster, removal.stack)}`,
    );
  }
}

async function follow(removal: Removal, access: RemovalAccess, paths: Paths, context: CliContext) {
  const { stack, sent, push, wasRetained } = removal;
  const { clock, signal } = context;
  const cluster = sent.document.name ?? '';
  const deadline = clock.monotonic() + TIMEOUT_MS;
  const change = changeDigestOf(cluster, removalSubjectOf(stack));
  let { spec } = sent.document;
  let checkedHash: string | null = null;
  let hasActed = false;

  /** Another run may change the spec at any time. */
  async function readSpecAgain(): Promise<void> {
    const latest = specIn((await access.destination.read())?.pushed?.files ?? {}, cluster, paths.specs);
    if (entryIn(latest, stack)) throw new CliError('Another run has added its entry again.');
    spec = latest?.document.spec ?? spec;
  }

  /** Returns what the removal waits for. Null once it is complete. */
  async function advance(status: ClusterStatus): Promise<string | null> {
    const paused = status.holds.find(({ reason }) => reason === 'Paused');
    const isSeen = () => spec !== null && status.observedSpecHash === specHashOf(spec) && !predatesPush(status, push);
    if (!isSeen() && status.specHash !== checkedHash) await readSpecAgain();
    checkedHash = status.specHash;
    const reported = status.stacks?.find(({ name }) => name === stack);
    const services = servicesOf(stack, status);
    const hasRoutes = status.routes?.some((route) => route.stack === stack) === true;
    if (isSeen() && !reported && services.length === 0 && !hasRoutes) return null;
    if (paused) throw new CliError(`The cluster is paused: ${paused.release}`);
    const invalid = status.holds.find(({ reason }) => reason === 'SpecInvalid');
    if (!isSeen()) return `the controller has not accepted the new spec yet${invalid ? `: ${invalid.why}` : ''}`;
    const isHeld = reported?.change === change;
    const staysRunning = wasRetained || spec?.spec.deletionPolicy === 'Retain';
    // `docker stack rm` fails while the proxy is on the stack's network.
    const isRetained = !reported && !hasRoutes && services.length > 0 && staysRunning;
    if (!hasActed && (isHeld || isRetained)) {
      await readSpecAgain();
      await (isHeld ? access.confirm(change) : access.removeServices(stack));
      hasActed = true;
    }
    if (reported) return isHeld ? 'the removal is confirmed' : reported.because;
    return hasRoutes ? 'the proxy still has its routes' : `Docker still has ${services.join(', ')}`;
  }

  for (let printed = ''; ;) {
    const status = (await readStatus(paths.status, cluster))?.status;
    const isCurrent = status && !status.staleSince && isAlive(await readController(paths.status), clock.now());
    const reason = isCurrent ? await advance(status) : 'the controller has no current status';
    if (reason === null) return;
    if (reason !== printed) printTimed(stack, reason, context);
    printed = reason;
    if (clock.monotonic() >= deadline) throw new CliError(`After ${describeDuration(TIMEOUT_MS)}, ${reason}.`);
    await clock.sleep(POLL_MS, signal);
  }
}
