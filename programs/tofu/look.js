import { PluginError } from './command.js';
import { valuesOfMachines } from './directory.js';
import { objection, planFor } from './plan.js';

/**
 * The machines of the state and of the cloud's list, and a plan that changes none of them. Machines that an interrupted
 * run left out of the state are imported there. So the plan also knows what only their resource tells, such as an address.
 */
export async function look(folder, state, { owner, settings }, { isToRead }) {
  const kept = valuesOfMachines();
  const valuesFor = (key) => ({ zone: null, settings, user_data: '', tags: {}, ...kept[key], id: null });
  // OpenTofu would replace tainted machines, and then tell nothing of them.
  const known = Object.fromEntries(state.filter((each) => !each.isTainted).map(({ key }) => [key, valuesFor(key)]));
  const first = await planFor(folder, known, { isToRead });
  const inState = new Set(state.map(({ id }) => id));
  const left = listOf(first).filter(
    (each) => !inState.has(each.id) && each.state !== 'deleting' && each.tags['skep-owner'] === owner,
  );
  // Two machines of one name are also the trace of an interrupted run.
  const keyOf = ({ id, name }) => (Object.hasOwn(known, name) ? id : name);
  const imported = left.map((each) => [
    keyOf(each),
    { ...valuesFor(each.name), id: each.id, zone: each.zone ?? null, tags: each.tags },
  ]);
  const all = { ...known, ...Object.fromEntries(imported) };
  const withThem = () =>
    planFor(folder, all, { isToRead }).catch((error) => {
      // Another run may be making or deleting them just now. A list without their addresses is better than none.
      if (isToRead && error instanceof PluginError) return first;
      throw error;
    });
  const plan = left.length === 0 ? first : await withThem();
  return { plan, listed: listOf(plan), account: plan.shown.planned_values.outputs.account?.value };
}

/** Only an address may be unknown before an apply. A machine whose tags are unknown must not look like a stranger's. */
function listOf(plan) {
  const { planned_values, output_changes } = plan.shown;
  if (!planned_values?.outputs?.machines)
    throw new PluginError('refused', 'the module has no output "machines": see docs/guides/clouds.md');
  const { after, after_unknown: unknown } = output_changes?.machines ?? {};
  const value = planned_values.outputs.machines.value ?? after;
  const hasUnknown = ({ id, name, tags } = {}) => JSON.stringify([id, name, tags]).includes('true');
  if (unknown === true || (Array.isArray(unknown) && unknown.some((each) => each === true || hasUnknown(each))))
    throw new PluginError(
      'refused',
      objection(plan) ?? 'the output "machines" of the module is not known before an apply',
    );
  if (!Array.isArray(value)) throw new PluginError('refused', 'the output "machines" of the module is not a list');
  return value.filter(({ tags }) => tags?.['skep-owner']);
}
