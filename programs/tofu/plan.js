import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { outputOf, PluginError, tofu } from './command.js';
import { keepValues } from './directory.js';

/** The resource of a module that makes the machines. */
const MACHINE = 'machine';
const NOBODY = new Set();
/** A process that was killed may have left OpenTofu at work: that ends by itself. */
const WAIT = '-lock-timeout=10m';

/** What the state has of machines. */
export async function readState(folder) {
  const text = await outputOf(folder, 'state', 'pull');
  const { resources = [] } = text.trim() === '' ? {} : JSON.parse(text);
  return resources
    .filter(({ mode, name }) => mode === 'managed' && name === MACHINE)
    .flatMap(({ module, type, instances }) =>
      instances
        .filter(({ index_key, deposed }) => typeof index_key === 'string' && deposed === undefined)
        .map(({ index_key, status, attributes }) => ({
          key: index_key,
          id: String(attributes.id),
          isTainted: status === 'tainted',
          address: `${module ? `${module}.` : ''}${type}.${MACHINE}[${JSON.stringify(index_key)}]`,
        })),
    );
}

/** After a run that was interrupted OpenTofu would replace the machine. Whether it is any good is for skep to say. */
export const keepMachine = (folder, { address }) => outputOf(folder, 'untaint', WAIT, address);

/**
 * A plan for exactly these machines. It asks the cloud for its list, and not for each machine.
 * @param isToRead nothing will be applied, and another run may be at work
 */
export async function planFor(folder, machines, { isToRead }) {
  const file = join(folder, 'plan');
  const lock = isToRead ? '-lock=false' : WAIT;
  const how = ['-json', '-input=false', '-refresh=false', lock, valuesFor(folder, machines), `-out=${file}`];
  await outputOf(folder, 'plan', ...how);
  const shown = JSON.parse(await outputOf(folder, 'show', '-json', file));
  return { file, machines, shown };
}

function valuesFor(folder, machines) {
  const file = join(folder, 'values.tfvars.json');
  writeFileSync(file, JSON.stringify({ machines }));
  return `-var-file=${file}`;
}

/** Notes in the state what these resources are now, and changes none. A plan that refreshes would still delete them as they were. */
export function refresh(folder, machines, addresses) {
  const how = ['-refresh-only', '-auto-approve', '-json', '-input=false', WAIT, valuesFor(folder, machines)];
  return outputOf(folder, 'apply', ...how, ...addresses.map((address) => `-target=${address}`));
}

/** Applies a plan that does only what was asked for. Answers the errors of single machines. */
export async function apply(folder, plan, { made = NOBODY, gone = NOBODY } = {}) {
  const problem = objection(plan, made, gone);
  if (problem !== null) throw new PluginError('refused', problem);
  // OpenTofu refuses a plan whose variables differ from those in this file. An interrupted run leaves them to the next.
  keepValues(plan.machines);
  const { errors } = await tofu(folder, 'apply', '-json', '-input=false', WAIT, plan.file);
  return errors;
}

/**
 * Why skep does not apply a plan. Null: it deletes and replaces only what belongs to the machines that shall go, and
 * changes no machine that is there.
 */
export function objection({ shown, machines }, made = NOBODY, gone = NOBODY) {
  const { resource_changes = [], configuration } = shown;
  const resources = configuration?.root_module?.resources ?? [];
  const ofMachines = resources
    .filter(({ for_each_expression }) => for_each_expression?.references?.includes('var.machines'))
    .map(({ address }) => address);
  /** Such as a disk that was made for a machine, which then could not be made. */
  const isLeft = ({ type, name, index, module_address }) =>
    !module_address && name !== MACHINE && ofMachines.includes(`${type}.${name}`) && !Object.hasOwn(machines, index);
  for (const each of resource_changes) {
    const { address, mode, name, index, change } = each;
    if (mode !== 'managed' || gone.has(index) || isLeft(each)) continue;
    const { actions } = change;
    const does = actions.includes('delete') && actions.length > 1 ? 'replace' : actions[0];
    if (name === MACHINE && does !== 'no-op' && !(does === 'create' && made.has(index))) {
      const cure = does === 'create' ? 'an import block' : '"lifecycle { ignore_changes = all }"';
      return `the module would ${does} ${address}, an existing machine that only skep may replace: add ${cure} to the resource`;
    }
    if (does === 'delete' || does === 'replace')
      return `the module would ${does} ${address}: review the plan of "tofu apply" in ${process.cwd()}, and apply it manually`;
  }
  return null;
}
