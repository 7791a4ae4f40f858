import { PluginError, pluginErrorOf } from './command.js';
import { initialise, keepValues } from './directory.js';
import { look } from './look.js';
import { apply, keepMachine, planFor, readState, refresh } from './plan.js';

/**
 * Makes and deletes machines. What comes while it looks is done in the same run.
 *
 * @param take answers the requests that wait
 * @returns the answers to the requests that were taken
 */
export async function change(folder, take) {
  await initialise(folder);
  const [first] = take();
  if (first.do === 'init') return new Map([[first, {}]]);
  const seen = await lookWithoutRest(folder, first);
  const requests = take().filter(({ owner }) => owner === first.owner);
  try {
    return await changeTo(folder, seen, requests);
  } catch (error) {
    if (!(error instanceof PluginError)) throw error;
    if (requests.length === 1) return new Map([[first, error.answer]]);
  }
  // One of them may be wrong, and the others right.
  const answers = new Map();
  for (const each of requests) for (const [, answer] of await change(folder, () => [each])) answers.set(each, answer);
  return answers;
}

/** Looks, and first ends what an interrupted run left: imports its machines, and deletes what has no machine. */
async function lookWithoutRest(folder, request) {
  let state = await readState(folder);
  const tainted = state.filter(({ isTainted }) => isTainted);
  for (const each of tainted) await keepMachine(folder, each);
  if (tainted.length > 0) state = await readState(folder);
  const seen = await look(folder, state, request, { isToRead: false });
  const isListed = ({ id }) => seen.listed.some((each) => each.id === id);
  /** Keys of machines that were begun, and of which nothing may have come. */
  const begun = new Set(tainted.filter((each) => !isListed(each)).map(({ key }) => key));
  const { resource_changes = [] } = seen.plan.shown;
  const isRest = ({ actions, importing }) => importing || actions.join() === 'delete';
  const hasRest = resource_changes.some(({ change }) => isRest(change));
  if (!hasRest) return { ...seen, state, begun };
  const [error] = await apply(folder, seen.plan);
  if (error) throw pluginErrorOf(error.message);
  return { ...seen, state: await readState(folder), begun };
}

async function changeTo(folder, seen, requests) {
  const decided = new Map(requests.map((request) => [request, decide(seen, request)]));
  const keysOf = (what) => new Set([...decided.values()].flatMap((each) => each[what] ?? []));
  const [made, gone] = [keysOf('make'), keysOf('remove')];
  const answers = () => new Map([...decided].map(([request, { answer }]) => [request, answer]));
  if (made.size + gone.size === 0) return answers();

  // A machine that was begun has parts that its successor must not get, such as a file with its keys.
  const again = new Set([...made].filter((key) => seen.begun.has(key)));
  const machines = without(seen.plan.machines, gone);
  if (again.size > 0) await remove(folder, machines, again);
  for (const { make, values } of decided.values()) if (make) machines[make] = values;
  const plan = await planFor(folder, machines, { isToRead: false });
  let errors = await apply(folder, plan, { made, gone });
  let after = await stateByKey(folder);
  const stuck = [...gone].flatMap((key) => after.get(key)?.address ?? []);
  if (stuck.length > 0) {
    // The machine may have moved to another host since, or be gone. Only a refresh tells its provider.
    await refresh(folder, machines, stuck);
    errors = await apply(folder, await planFor(folder, machines, { isToRead: false }), { gone });
    after = await stateByKey(folder);
  }
  keepValues(Object.fromEntries(Object.entries(machines).filter(([key]) => after.has(key))));

  const whyNot = (key) => {
    const own = errors.find(({ address }) => address?.endsWith(`[${JSON.stringify(key)}]`));
    return pluginErrorOf((own ?? errors[0])?.message ?? 'OpenTofu did not apply the change, and reported no error')
      .answer;
  };
  for (const each of decided.values()) {
    const { make, remove: keys } = each;
    const isMade = after.has(make) && !after.get(make).isTainted;
    const left = keys?.find((key) => after.has(key));
    if (make) each.answer = isMade ? { id: after.get(make).id } : whyNot(make);
    if (keys) each.answer = left ? whyNot(left) : {};
  }
  // A cloud may accept a machine and then not make it. It must not look like one when skep asks again.
  const failed = new Set([...made].filter((key) => after.get(key)?.isTainted));
  if (failed.size > 0) await remove(folder, machines, failed);
  return answers();
}

const stateByKey = async (folder) => new Map((await readState(folder)).map((each) => [each.key, each]));

/** Deletes machines that were begun, and all that was made for them. Their keys go from `machines`. */
async function remove(folder, machines, keys) {
  for (const key of keys) delete machines[key];
  const [error] = await apply(folder, await planFor(folder, machines, { isToRead: false }), { gone: keys });
  if (error) throw pluginErrorOf(error.message);
}

const without = (machines, keys) => Object.fromEntries(Object.entries(machines).filter(([key]) => !keys.has(key)));

/** The answer to a request, or the keys of the machines that it makes or removes. */
function decide({ state, listed, plan, begun }, { do: what, owner, settings, machine, cluster }) {
  const isOurs = ({ tags }) => tags['skep-owner'] === owner;
  if (what === 'end') {
    const isOfCluster = ({ tags }) => isOurs({ tags }) && tags['skep-cluster'] === cluster;
    if (listed.some((each) => isOfCluster(each) && each.state !== 'deleting'))
      return { answer: new PluginError('busy', `${cluster} still has machines`).answer };
    // No list ever had these.
    const rest = state.filter(({ key }) => plan.machines[key] && isOfCluster(plan.machines[key]));
    return rest.length === 0 ? { answer: {} } : { remove: rest.map(({ key }) => key) };
  }
  if (what === 'create') {
    const { name, zone, userData, tags } = machine;
    const there = listed.find((each) => each.name === name && each.state !== 'deleting');
    if (there)
      return { answer: isOurs(there) ? { id: there.id } : refusal(`the machine name ${name} is already in use`) };
    const known = state.find(({ key }) => key === name);
    // The list is late; or it lost the machine, which skep then deletes by this id.
    if (known && !begun.has(name)) return { answer: { id: known.id } };
    return { make: name, values: { id: null, zone, settings, user_data: userData, tags } };
  }
  const known = state.find(({ id }) => id === machine?.id);
  const there = listed.find(({ id }) => id === machine?.id);
  // Some clouds give an id again, and names never come back.
  if (!known || (there && there.name !== machine.name)) return { answer: {} };
  return there && !isOurs(there) ? { answer: refusal('it belongs to another owner') } : { remove: [known.key] };
}

const refusal = (message) => new PluginError('refused', message).answer;
