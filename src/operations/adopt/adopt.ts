import { dirname, join, relative } from 'node:path';
import { badInput, CliError, EXIT } from '../../base/exit.ts';
import { minorOf } from '../../base/versions.ts';
import type { PlanFacts } from '../../controller/plan/situation.ts';
import { ownerOf } from '../../controller/store/owner.ts';
import type { ClusterSpec } from '../../model/cluster-spec/schema.ts';
import { sshCommandArguments } from '../../model/cluster-spec/ssh-destination.ts';
import { SKEP } from '../../model/commands.ts';
import { expand } from '../../model/desired.ts';
import { fingerprint, VERIFY_HOST_KEY_HINT } from '../../model/hosts/host-key.ts';
import type { Survey, SurveyOptions } from '../../model/hosts/survey.ts';
import type { ClusterName } from '../../model/ids.ts';
import type { Paths } from '../../model/paths.ts';
import { usesExistingMachines } from '../../model/provider-traits.ts';
import type { ClusterRecord } from '../../model/record.ts';
import { describeStep } from '../../model/step.ts';
import type { Provider } from '../../providers/provider.ts';
import { printable } from '../../report/printable.ts';
import { isBookkeepingStep } from '../../report/shown-forecast.ts';
import { isAlive, readController } from '../../report/status-files.ts';
import { plural } from '../../report/words.ts';
import { changeText, type SpecEdit } from '../../spec-files/change-spec.ts';
import { adoptionBlockersOf, describeSwarm } from '../../spec-files/describe-swarm.ts';
import { withEditorComment, writeEditorSchema } from '../../spec-files/editor-schema.ts';
import { checkSpec, saveSpec } from '../../spec-files/save-spec.ts';
import { describeSpecLocation, readSpecDirectory, specsNamed } from '../../spec-files/spec-files.ts';
import type { DialogDeps } from '../dialog.ts';
import { adoptStacksOfManagedCluster } from './adopt-managed.ts';
import { writeStacks } from './place-stacks.ts';
import { type AdoptedSwarm, changeLabels, observeOrThrow, valueOrThrow } from './swarm-labels.ts';
import {
  confirmTakeovers,
  printNextSteps,
  printStackWarnings,
  showStacks,
  stackSteps,
  withStacks,
} from './with-stacks.ts';

interface AdoptDeps extends DialogDeps {
  /** Opens the provider of a cluster that skep manages. The caller closes it. */
  openProvider(name: string): Promise<Provider>;
}

export interface AdoptOptions extends SurveyOptions {
  readonly name: string;
  /** Only print the cluster spec, and change nothing. */
  readonly isDryRun: boolean;
  /** Also write compose files for the running services. */
  readonly includeStacks: boolean;
  /** The value of `--yes-i-know`. */
  readonly confirmation: string | undefined;
  /** Returns changes to a generated spec. */
  readonly changesFor?: (spec: ClusterSpec) => Promise<readonly SpecEdit[]>;
}

/**
 * Discovers a swarm, prints a cluster spec that describes it, and brings it under management once the operator
 * confirms. Does not touch any container.
 */
export async function adopt(options: AdoptOptions, paths: Paths, context: AdoptDeps): Promise<number> {
  const isCluster =
    options.includeStacks && specsNamed(await readSpecDirectory(paths.specs), options.destination).length > 0;
  if (isCluster) {
    const provider = await context.openProvider(options.destination);
    return adoptStacksOfManagedCluster(options.destination, provider, options, paths, context).finally(() =>
      provider.close(),
    );
  }
  const owner = await ownerOf(null, paths, context);
  const provider = await context.provider('hosts', owner, paths);
  try {
    return await adoptWithProvider(provider, owner, options, paths, context);
  } finally {
    await provider.close();
  }
}

async function adoptWithProvider(
  provider: Provider,
  owner: string,
  options: AdoptOptions,
  paths: Paths,
  context: DialogDeps,
): Promise<number> {
  const { name } = options;
  const existingSpecs = options.isDryRun ? [] : specsNamed(await readSpecDirectory(paths.specs), name);
  const [existing = null] = existingSpecs;
  // The operator may have saved the output of `--show` in order to run `skep plan` on it.
  const singleSpec = existingSpecs.length === 1 ? existing?.document.spec : null;
  const declared = singleSpec && usesExistingMachines(singleSpec.spec.provider) ? singleSpec : null;
  if (existing && !declared)
    throw badInput(
      `${name} is already declared in ${existingSpecs.map(describeSpecLocation).join(', ')}. If that spec is meant for this swarm, remove it and run this again to regenerate it. Otherwise, choose another name with --name`,
    );
  if (!provider.describeExistingSwarm) throw new Error('this provider cannot adopt a swarm');
  const survey = valueOrThrow(await provider.describeExistingSwarm(options, context.signal));
  if (survey.managedBy && options.includeStacks)
    return adoptStacksOfManagedCluster(survey.managedBy.cluster, provider, options, paths, context);
  const isAlreadyAdopted = survey.managedBy?.owner === owner && survey.managedBy.cluster === name;
  if (survey.managedBy && !isAlreadyAdopted) {
    const { owner: otherOwner, cluster } = survey.managedBy;
    if (otherOwner === owner)
      throw new CliError(`skep already manages this swarm as ${cluster}: ${SKEP.status(cluster)}`);
    throw new CliError(
      `Another skep (owner ${otherOwner}) already manages this swarm as ${cluster}. If that is your skep in another directory or on another computer: stop that skep, run this command with SKEP_OWNER=${otherOwner} set and --name ${cluster}, then run ${SKEP.runAs(otherOwner)}. To release the swarm instead, run there: ${SKEP.release(cluster)}`,
    );
  }
  const blockers = adoptionBlockersOf(survey);
  if (blockers.length > 0)
    throw new CliError(
      [
        `${options.destination}: skep cannot manage this swarm in its current state:`,
        ...blockers.map((text) => `  ${text}`),
      ].join('\n'),
    );

  const displayPath = existing?.file.shown ?? `${name}.yaml`;
  const path = existing?.file.path ?? join(paths.specs, displayPath);
  async function generate(): Promise<string> {
    const described = describeSwarm(name, { ...survey, ssh: relativizeSshPaths(survey.ssh, path, context.cwd) });
    const changes = await options.changesFor?.(checkSpec(displayPath, described, name));
    return withEditorComment(changeText(described, name, changes ?? []).text, paths);
  }
  const baseText = existing?.file.text ?? (await generate());
  const baseSpec = declared ?? checkSpec(displayPath, baseText, name);
  const stacks = options.includeStacks
    ? await withStacks({ name, spec: baseSpec, path, text: baseText }, provider, context)
    : { text: baseText, stacks: [], skipped: [] };
  const { text } = stacks;
  const spec = text === baseText ? baseSpec : checkSpec(displayPath, text, name);
  const desired = expand(spec, { path: displayPath, line: 1, commit: null });
  const adopted: AdoptedSwarm = { ref: { cluster: name as ClusterName, spec, path, swarm: survey.swarm.id }, desired };
  const facts = initialPlanFacts(owner, context);
  const record = await verifyNoChanges(provider, adopted, existing && describeSpecLocation(existing), facts, context);

  context.print(text);
  for (const line of [...unreachableHostWarnings(survey), ...singleJumpHostWarning(survey), ...newHostKeyNotice(spec)])
    context.printStderr(printable(line));
  printStackWarnings(stacks, context);
  if (options.isDryRun) {
    showStacks(stacks, context);
    return EXIT.success;
  }
  const relativePath = relative(context.cwd, path);
  const steps = [
    `label ${plural(survey.swarm.members.length, 'node')} with skep.pool, skep.zone and skep.lifecycle`,
    'store a cluster record in the swarm (the config skep-record), and a copy on each manager (an empty volume)',
    "lower the Raft settings SnapshotInterval and LogEntriesForSlowFollowers as that record grows, to limit Docker's memory use",
    ...stackSteps(stacks),
    ...(text === existing?.file.text
      ? []
      : [`write the spec above to ${relativePath.startsWith('..') ? path : relativePath}`]),
  ];
  context.printStderr(
    'skep does not modify your containers, services, networks or volumes. skep unmanage undoes all of these steps.',
  );
  await context.confirmSteps({ name, steps, confirmation: options.confirmation });

  const { labellingSteps } = await import('../../controller/plan/lifecycle/adoption.ts');
  await changeLabels(provider, adopted, (observed) => labellingSteps(desired, observed), context);
  if (!isAlreadyAdopted) valueOrThrow(await provider.records.swap(adopted.ref.cluster, null, record, context.signal));
  await writeStacks(path, stacks.stacks);
  await saveSpec({ path, shown: displayPath, before: existing?.file.text ?? null, after: text, name });
  if (!existing) await writeEditorSchema(paths);
  await confirmTakeovers(name, stacks, context);
  context.print(`Adopted ${name}.`);
  printNextSteps(name, stacks, context);
  context.print(controllerOffer(name, isAlive(await readController(paths.status), context.clock.now())));
  return EXIT.success;
}

/** `skep install` refuses while a controller on this computer manages the cluster. */
const controllerOffer = (name: string, isControllerRunning: boolean): readonly string[] =>
  isControllerRunning
    ? [
        `The controller on this computer now manages it: ${SKEP.status(name)}`,
        `To run the controller on the swarm's managers instead, with failover, stop it and run: ${SKEP.install(name)}`,
      ]
    : [
        `Next, install the controller on the swarm's managers: ${SKEP.install(name)}`,
        `To run the controller on this computer instead: ${SKEP.run()}`,
      ];

/** Planner facts for a cluster that no controller has managed yet. */
export function initialPlanFacts(owner: string, { clock, version }: DialogDeps): PlanFacts {
  const writer = minorOf(version);
  const now = clock.now();
  return { owner, term: 0, writer, listedAt: now, deletionsLastHour: 0, maxDeletions: 1, unreachableSince: null };
}

/**
 * Returns the cluster's initial record. Throws if the planner would change anything, since the spec then does not
 * describe the swarm.
 * @param location the location of the operator's own spec, or null if skep generated it
 */
async function verifyNoChanges(
  provider: Provider,
  adopted: AdoptedSwarm,
  location: string | null,
  facts: PlanFacts,
  context: DialogDeps,
): Promise<ClusterRecord> {
  const [{ asAdopted }, { makeForecast }, { isJoining }] = await Promise.all([
    import('../../controller/plan/lifecycle/adoption.ts'),
    import('../../controller/plan/forecast/forecast.ts'),
    import('../../controller/plan/nodes.ts'),
  ]);
  const { desired } = adopted;
  const observed = await observeOrThrow(provider, adopted.ref, null, context);
  const labelled = asAdopted(desired, observed, facts);
  if (!labelled?.record.ok || labelled.record.value === null)
    throw new CliError(
      'No manager reports the swarm right now: its leader may be changing, or the managers are overloaded. Nothing was changed. Try again.',
    );
  const unmatched = (labelled.swarm.ok ? (labelled.swarm.value?.members ?? []) : []).filter(isJoining);
  if (unmatched.length > 0)
    throw new CliError(
      `No entry in spec.hosts.machines matches ${unmatched.map(({ hostname }) => hostname).join(', ')}. Nothing was changed.`,
    );
  const forecast = makeForecast({ kind: 'document', desired }, labelled, facts);
  const steps = forecast.batches.flat().filter((step) => !isBookkeepingStep(step));
  if (steps.length === 0) return labelled.record.value;
  const lines = steps.map((step) => `  ${describeStep(step)}: ${step.why}`);
  const reason =
    location === null
      ? 'No cluster spec can describe this swarm in its current state'
      : `${location} differs from this swarm`;
  const remediation = 'Correct the spec. Or remove it and run this again to regenerate it.';
  throw new CliError(
    [
      `${reason}, so skep did not adopt it. skep would immediately`,
      ...lines,
      ...(location === null ? [] : [remediation]),
    ].join('\n'),
  );
}

/**
 * Makes the SSH file paths relative to the spec file if both are under the working directory, so that they can be moved
 * together. Other paths stay absolute. Neither depends on where skep is started.
 */
function relativizeSshPaths(ssh: Survey['ssh'], specPath: string, cwd: string): Survey['ssh'] {
  const isInside = (path: string): boolean => !relative(cwd, path).startsWith('..');
  const relativize = (file: string | null): string | null =>
    file !== null && isInside(file) && isInside(specPath) ? relative(dirname(specPath), file) : file;
  return { ...ssh, identityFile: relativize(ssh.identityFile), config: relativize(ssh.config) };
}

/** Warns about a single jump host, whose failure is indistinguishable from the loss of all servers. */
const singleJumpHostWarning = ({ ssh: { jump } }: Survey): readonly string[] =>
  typeof jump !== 'string'
    ? []
    : [
        `${jump} is the only jump host for these servers: while it is down, skep cannot observe or repair them. If you have another jump host, add it to the spec: jump: [${jump}, OTHER]`,
      ];

/**
 * Lists the fingerprints of new host keys. Only the operator can verify them, because that requires access to both
 * ends.
 */
function newHostKeyNotice({ spec }: ClusterSpec): readonly string[] {
  const fingerprints = (spec.hosts?.machines ?? []).flatMap(({ name, hostKey }) =>
    hostKey === null ? [] : [`  ${name}  ${fingerprint(hostKey)}`],
  );
  return fingerprints.length === 0
    ? []
    : [
        'This computer has never seen these host keys. They are now in the spec:',
        ...fingerprints,
        VERIFY_HOST_KEY_HINT,
      ];
}

/**
 * Warns about unreachable hosts, which skep can manage only partially. Labels and drains go through the managers, but
 * everything else needs a connection to the host.
 */
const unreachableHostWarnings = ({ hosts, swarm }: Survey): readonly string[] =>
  hosts.flatMap(({ node, ssh, error }) => {
    const name = swarm.members.find(({ id }) => id === node)?.hostname ?? node;
    return error === null
      ? []
      : [
          `${name} is unreachable (ssh ${sshCommandArguments(ssh)}): ${error}. Correct its entry in spec.hosts.machines. Until then, skep manages the node only through the managers.`,
        ];
  });
