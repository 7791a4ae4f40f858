import { badInput, EXIT } from '../../base/exit.ts';
import { ownerOf } from '../../controller/store/owner.ts';
import { SKEP } from '../../model/commands.ts';
import { fingerprint, isSameHostKey, VERIFY_HOST_KEY_HINT } from '../../model/hosts/host-key.ts';
import type { Paths } from '../../model/paths.ts';
import { printable } from '../../report/printable.ts';
import { readStatus } from '../../report/status-files.ts';
import { changeSpec } from '../../spec-files/change-spec.ts';
import { findClusterSpec } from '../../spec-files/find-spec.ts';
import { print, printStderr } from '../command.ts';
import { confirmSteps } from '../confirm-steps.ts';
import type { CliContext } from '../context.ts';

/** Writes the servers' current host keys to `spec.hosts.machines`, after the operator confirms the fingerprints. */
export async function trust(
  name: string,
  requestedNames: readonly string[],
  confirmation: string | undefined,
  paths: Paths,
  context: CliContext,
): Promise<number> {
  const located = await findClusterSpec(name, paths);
  const { spec } = located.document;
  if (spec === null) throw badInput(`the spec of ${name} has errors: ${SKEP.validate(located.file.path)}`);
  const machines = spec.spec.hosts?.machines ?? [];
  if (machines.length === 0) throw badInput(`${name} does not run on your own servers, so its spec has no host keys`);
  const unknown = requestedNames.filter((machineName) => machines.every((entry) => entry.name !== machineName));
  if (unknown.length > 0)
    throw badInput(
      `spec.hosts.machines has no entry named ${unknown.join(', ')} (found: ${machines.map((entry) => entry.name).join(', ')})`,
    );
  const targets = requestedNames.length > 0 ? requestedNames : machines.map((entry) => entry.name);

  const owner = await ownerOf(await readStatus(paths.status, name), paths, context);
  const provider = await context.provider('hosts', owner, paths);
  const document = { spec, path: located.file.path };
  const presentedKeys =
    (await provider.hostKeys?.(document, targets, context.signal).finally(() => provider.close())) ?? [];
  const failures = presentedKeys.flatMap(({ machine, error }) => (error === null ? [] : `${machine}: ${error}`));
  for (const message of failures) printStderr(context, printable(message));
  const changes = machines.flatMap((entry, i) => {
    const key = presentedKeys.find(({ machine }) => machine === entry.name)?.key ?? null;
    if (key === null || (entry.hostKey !== null && isSameHostKey(key, entry.hostKey))) return [];
    const replacedKey = entry.hostKey === null ? '' : `, instead of ${fingerprint(entry.hostKey)}`;
    const step = `write the host key of ${entry.name} to the spec: ${fingerprint(key)}${replacedKey}`;
    return [{ step, path: `spec.hosts.machines[${i}].hostKey`, value: key }];
  });
  if (changes.length > 0) {
    printStderr(context, VERIFY_HOST_KEY_HINT);
    await confirmSteps({ name, steps: changes.map(({ step }) => step), confirmation }, context);
    await changeSpec(located, changes);
  }
  const unchangedMessage =
    failures.length < targets.length
      ? 'The host keys of all reachable servers match the spec.'
      : 'No server presented a host key.';
  print(
    context,
    changes.length > 0
      ? `${located.file.shown} now has these keys, and a running controller uses them.`
      : `${unchangedMessage} Nothing was changed.`,
  );
  return failures.length > 0 ? EXIT.failure : EXIT.success;
}
