import { tryEngineCall } from '../../docker/problems.ts';
import type { ObservedHost } from '../../model/hosts/observed-host.ts';
import { detailOf, isTimeout, type Problem } from '../../model/problem.ts';
import type { SshTarget } from './ssh/ssh-args.ts';
import type { Tunnels } from './ssh/tunnels.ts';

interface HostProbes {
  readonly isOff: Tunnels['isOff'];
  readonly lack: Tunnels['engineProblem'];
}

/** Finds out over SSH why a request to a host's engine failed with `problem`. */
export async function diagnoseHost(
  id: string,
  target: SshTarget,
  problem: Problem,
  { isOff, lack }: HostProbes,
  signal: AbortSignal,
): Promise<Pick<ObservedHost, 'detail' | 'silence' | 'isBare' | 'isOff'>> {
  const missing = await lack(target, signal);
  if (missing?.engine === 'bare') return { detail: missing.message, isBare: true };
  const off = await tryEngineCall(id, signal, () => isOff(target, signal));
  if (off.ok && off.value) return { detail: 'skep stopped its engine', isOff: true };
  if (off.ok) {
    // The greeting arrived, so the SSH connection works.
    const mayBeSlow = missing === null && isTimeout(problem);
    return { detail: detailOf(problem), silence: { kind: 'docker-silent', ...(mayBeSlow && { isTimeout: true }) } };
  }
  // The engine request may time out before ssh reports the cause.
  const diagnosis = [problem, off.problem].find((found) => found.kind === 'unreachable' && found.silence);
  const silence = diagnosis?.kind === 'unreachable' ? diagnosis.silence : undefined;
  return { detail: detailOf(diagnosis ?? problem), ...(silence && { silence }) };
}
