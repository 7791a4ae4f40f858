import { desiredFrom, type StackFile } from '../../compose/stack-file.ts';

/**
 * A service's hash without the settings that Docker changes without replacing a task. Pure.
 * @param countsPlacement a new placement replaces only the tasks whose node no longer matches it
 */
export function taskHashOf(file: StackFile, key: string, countsPlacement = true): string {
  const { deploy: { placement, resources, restart_policy: policy, endpoint_mode: mode } = {}, ...service } =
    file.services[key] ?? {};
  const policies = [countsPlacement && placement, resources, policy, mode ?? 'vip'];
  return desiredFrom('', { ...file, services: { [key]: { ...service, depends_on: undefined, policies } } }).hash;
}
