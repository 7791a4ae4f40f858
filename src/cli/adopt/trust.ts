import { SKEP } from '../../model/commands.ts';
import { fingerprint, isSameHostKey } from '../../model/hosts/host-key.ts';
import type { Paths } from '../../model/paths.ts';
import { printable } from '../../report/printable.ts';
import { readStatus } from '../../report/status-files.ts';
import { print, say } from '../command.ts';
import { confirmSteps } from '../confirm-steps.ts';
import type { CliContext } from '../context.ts';
import { changeSpec } from '../edit/change-spec.ts';
import { findClusterSpec } from '../edit/find-spec.ts';
import { badInput, EXIT } from '../exit.ts';
import { ownerOf } from '../files/owner.ts';

/** Tells the operator how to verify a host key on the server. */
export const VERIFY_HOST_KEY_HINT =
  'To compare, run on the server itself: ssh-keygen -lf /etc/ssh/ssh_host_ed25519_key.pub';

/** Writes the servers' current host keys to `spec.hosts.machines`, after the operator confirms the fingerprints. */
export async function trust(
  name: string,
  asked: readonly string[],
  said: string | undefined,
  paths: Paths,
  context: CliContext,
): Promise<number> {
  const place = await findClusterSpec(name, paths);
  const { spec } = place.document;
  if (spec === null) throw badInput(`the spec of ${name} has errors: ${SKEP.validate(place.file.path)}`);
  const lines = spec.spec.hosts?.machines ?? [];
  if (lines.length === 0) throw badInput(`${name} does not run on your own servers, so its spec has no host keys`);
  const unknown = asked.filter((each) => lines.every((line) => line.name !== each));
  if (unknown.length > 0)
    throw badInput(
      `spec.hosts.machines has no entry named ${unknown.join(', ')} (found: ${lines.map((line) => line.name).join(', ')})`,
    );
  const wanted = asked.length > 0 ? asked : lines.map((line) => line.name);

  const owner = await ownerOf(await readStatus(paths.status, name), paths, context);
  const provider = await context.provider('hosts', owner, paths);
  const document = { spec, path: place.file.path };
  const shown = (await provider.hostKeys?.(document, wanted, context.signal).finally(() => provider.close())) ?? [];
  const silent = shown.flatMap(({ machine, trouble }) => (trouble === null ? [] : `${machine}: ${trouble}`));
  for (const line of silent) say(context, printable(line));
  const changes = lines.flatMap((line, i) => {
    const key = shown.find(({ machine }) => machine === line.name)?.key ?? null;
    if (key === null || (line.hostKey !== null && isSameHostKey(key, line.hostKey))) return [];
    const before = line.hostKey === null ? '' : `, instead of ${fingerprint(line.hostKey)}`;
    const step = `write the host key of ${line.name} to the spec: ${fingerprint(key)}${before}`;
    return [{ step, path: `spec.hosts.machines[${i}].hostKey`, value: key }];
  });
  if (changes.length > 0) {
    say(context, VERIFY_HOST_KEY_HINT);
    await confirmSteps({ name, steps: changes.map(({ step }) => step), said }, context);
    await changeSpec(place, changes);
  }
  const same =
    silent.length < wanted.length
      ? 'The host keys of all reachable servers match the spec.'
      : 'No server presented a host key.';
  print(
    context,
    changes.length > 0
      ? `${place.file.shown} now has these keys, and a running controller uses them.`
      : `${same} Nothing was changed.`,
  );
  return silent.length > 0 ? EXIT.trouble : EXIT.asWanted;
}
