import { dirname } from 'node:path';
import type { Caller } from '../../../base/caller.ts';
import { badInput, CliError } from '../../../base/exit.ts';
import { groupedBy } from '../../../base/grouped-by.ts';
import type { DeployContext } from '../deploy-context.ts';
import type { DeployDraft } from '../deploy-plan.ts';
import { observedServices } from '../observed-stack.ts';
import { loadPreviousStack } from '../previous-stack.ts';
import { checkExternalNetworks } from './external-networks.ts';
import { type NameClash, nameClashesOf, networksOf, type StackNetworks } from './network-names.ts';
import { translateDraft } from './proposed-stack.ts';

/**
 * Checks a stack that has an external or named network against the other Compose stacks. Throws if it would newly share a
 * database's name, or declare another stack's network. Returns the external networks to create.
 */
export async function checkNetworks(draft: DeployDraft, context: DeployContext) {
  const own = { name: draft.project.name, file: translateDraft(draft).file };
  if (!networksOf(own).some(({ isNamed }) => isNamed)) return { warnings: [], missing: [] };
  const { others, unread } = await readOtherStacks(draft, context);
  const declarerOf = (network: string): string | undefined =>
    others.find((stack) => networksOf(stack).some(({ name, isExternal }) => name === network && !isExternal))?.name;
  const before = runningVersionOf(draft, own);
  const warnings = [
    ...checkDeclarations(own, before, declarerOf, draft),
    ...checkNames(nameClashesOf(own, others), nameClashesOf(before, others), draft),
    ...(unread.length > 0
      ? [`the names on shared networks may clash with those of ${unread.join(', ')}, whose files cannot be read here`]
      : []),
  ];
  const external = await checkExternalNetworks(own, declarerOf, draft, context);
  return { warnings: [...warnings, ...external.warnings], missing: external.missing };
}

async function readOtherStacks({ controller: { located, releaseOf }, project }: DeployDraft, caller: Caller) {
  const others: StackNetworks[] = [];
  const unread: string[] = [];
  for (const entry of located?.document.spec?.spec.stacks ?? []) {
    if (!located || entry.name === project.name || entry.format !== 'Compose') continue;
    try {
      const source = releaseOf(entry.name);
      const stack = source && (await loadPreviousStack({ located, entry, source }, dirname(located.file.path), caller));
      if (stack) others.push({ name: entry.name, file: stack.file });
      if (!stack?.isComplete) unread.push(entry.name);
    } catch (error) {
      // The damaged release of one stack must not block the others.
      if (!(error instanceof CliError)) throw error;
      unread.push(entry.name);
    }
  }
  return { others, unread };
}

/** A project in the specs directory of a local controller has no earlier files, so its running services stand for them. */
function runningVersionOf({ running, status }: DeployDraft, { name, file }: StackNetworks): StackNetworks {
  if (running) return { name, file: running.file };
  const live = (observedServices(status) ?? []).map((service) => service.name);
  const services = Object.entries(file.services).filter(([key]) => live.includes(`${name}_${key}`));
  return { name, file: services.length > 0 ? { ...file, services: Object.fromEntries(services) } : { services: {} } };
}

/** Docker looks for a stack's networks by its label, so it would try to create the other stack's network again. */
function checkDeclarations(
  own: StackNetworks,
  before: StackNetworks,
  declarerOf: (network: string) => string | undefined,
  { loaded }: DeployDraft,
): readonly string[] {
  return networksOf(own).flatMap(({ key, name, isExternal }) => {
    const other = isExternal ? undefined : declarerOf(name);
    if (other === undefined) return [];
    const problem = `${loaded.locate(['networks', key])}: stack ${other} also declares the network ${name}, and only one stack can create it. For a separate network, remove its name. To share it, add external: true`;
    if (networksOf(before).some((network) => network.name === name && !network.isExternal)) return problem;
    throw badInput(`${problem}. Nothing was written.`);
  });
}

function checkNames(clashes: readonly NameClash[], running: readonly NameClash[], { request }: DeployDraft) {
  const refused = clashes.filter(
    ({ id, owners }) => owners.some(({ hasData }) => hasData) && !running.some((clash) => clash.id === id),
  );
  if (refused.length === 0 || request.isForced) return describeClashes(clashes);
  throw badInput(
    [
      "A service could reach another stack's database, cache or broker:",
      ...describeClashes(refused).map((line) => `  ${line}`),
      'Take the service off the shared network, or rename it or its alias. If every client uses the unique name, add --force. Nothing was written.',
    ].join('\n'),
  );
}

/** One line for each name, however many stacks share it. */
const describeClashes = (clashes: readonly NameClash[]): readonly string[] =>
  [...groupedBy(clashes, ({ name }) => name)].map(([name, group]) => {
    const owners = group.flatMap((clash) => clash.owners);
    const places = new Set(owners.map(({ service, network }) => `${service} on the network ${network}`));
    return `the name ${name} resolves to ${[...places].join(' and to ')}, so a client such as ${group[0]?.client} must use a unique name, such as ${owners[0]?.service}`;
  });
