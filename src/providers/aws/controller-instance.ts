import { text } from 'node:stream/consumers';
import { describeError } from '../../base/events.ts';
import { fail, ok } from '../../base/result.ts';
import { controllerStack, INSTANCE_USER } from '../../model/aws-controller.ts';
import { SKEP } from '../../model/commands.ts';
import { type AsyncResult, describeProblem } from '../../model/problem.ts';
import type { ControllerInstance } from '../provider.ts';
import type { ClusterDocument } from '../refs.ts';
import type { SshTarget } from '../remote/ssh/ssh-args.ts';
import type { Tunnels } from '../remote/ssh/tunnels.ts';
import type { Account } from './account.ts';
import { listGroups } from './autoscaling/groups.ts';
import { sshTargetForInstance } from './dial-manager.ts';
import { callAws } from './problems.ts';
import { type SshAccess, tunnelAdvice } from './ssh-access.ts';

interface ControllerInstanceOptions {
  readonly account: Pick<Account, 'autoscaling'>;
  readonly access: Pick<SshAccess, 'loginOf'>;
  readonly tunnels: Tunnels;
}

/** Reaches the instance of a cluster's controller through the same tunnel as its nodes, which needs only its ID. */
export function controllerInstanceOf(
  { account, access, tunnels }: ControllerInstanceOptions,
  document: ClusterDocument,
): ControllerInstance {
  const name = controllerStack(document.spec.metadata.name);

  async function overSsh<T>(id: string, signal: AbortSignal, use: (target: SshTarget) => Promise<T>): Promise<T> {
    const login = await access.loginOf(document, signal);
    if (!login.ok) throw new Error(describeProblem(login.problem));
    const target = sshTargetForInstance({ ...login.value, user: INSTANCE_USER }, { id, address: id });
    return use(target).catch((error: unknown) => {
      signal.throwIfAborted();
      throw new Error(`${describeError(error)}${tunnelAdvice(login.value)}`);
    });
  }

  return {
    async find(signal): AsyncResult<string> {
      const groups = await callAws(`the group ${name}`, signal, () => listGroups(account.autoscaling, [name], signal));
      if (!groups.ok) return groups;
      const group = groups.value.get(name);
      const serving = group?.instances.filter(({ isInService, isHealthy }) => isInService && isHealthy) ?? [];
      // During an upgrade, the older instance leads until it is terminated.
      const [oldest] = serving.toSorted((a, b) => Number(a.version) - Number(b.version));
      const detail = group
        ? 'its Auto Scaling group has no healthy instance'
        : `the group ${name} does not exist. To create it again: ${SKEP.install(document.spec.metadata.name)}`;
      return oldest ? ok(oldest.id) : fail({ kind: 'unreachable', what: "the controller's instance", detail });
    },
    run: (id, script, limitMs, signal) =>
      overSsh(id, signal, async (target) => text(await tunnels.read(target, script, limitMs, signal))),
    connect: (id, port, signal) =>
      overSsh(id, signal, (target) => tunnels.connectTo(target, { address: '127.0.0.1', port }, signal)),
  };
}
