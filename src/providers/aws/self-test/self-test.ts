import { execFile } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { text } from 'node:stream/consumers';
import { promisify } from 'node:util';
import { z } from 'zod';
import { describeError } from '../../../base/events.ts';
import { parseJson } from '../../../base/parse-json.ts';
import { ok } from '../../../base/result.ts';
import { shellQuote } from '../../../base/shell-quote.ts';
import { controllerStack, runsOnInstance, tableOf } from '../../../model/aws-controller.ts';
import { type AsyncResult, describeProblem } from '../../../model/problem.ts';
import {
  CHECKS_ON,
  type CheckResult,
  checkResultSchema,
  type InstanceRole,
  notChecked,
  passed,
} from '../../../model/self-test.ts';
import type { ClusterRef } from '../../refs.ts';
import type { Tunnels } from '../../remote/ssh/tunnels.ts';
import type { Account } from '../account.ts';
import { controllerInstanceOf } from '../controller-instance.ts';
import { instanceOf, sshTargetForInstance } from '../dial-manager.ts';
import { type SshAccess, tunnelAdvice } from '../ssh-access.ts';
import { checkAccount } from './account-checks.ts';

export interface SelfTestOptions {
  readonly account: Account;
  readonly access: Pick<SshAccess, 'loginOf'>;
  readonly tunnels: Tunnels;
  readonly variable: (name: string) => string | undefined;
}

const SCRIPT = new URL('../../../../programs/aws/self-test.sh', import.meta.url);
/** The checks on an instance take about 5 s. */
const TIMEOUT_MS = 60_000;
const EVERYTHING_ELSE: CheckResult = {
  id: 'everything-else',
  ...notChecked('skep was tested only against emulators of AWS'),
};

const skipped = (role: InstanceRole, reason: string): readonly CheckResult[] =>
  CHECKS_ON[role].map((id) => ({ id, ...notChecked(reason) }));

/** Checks skep's assumptions about AWS from this computer, a manager, a worker and the controller's instance. */
export async function selfTest(
  ref: ClusterRef,
  { account, access, tunnels, variable }: SelfTestOptions,
  signal: AbortSignal,
): AsyncResult<readonly CheckResult[]> {
  const { cluster, spec } = ref;
  const sweep = await account.sweep(signal);
  if (!sweep.ok) return sweep;
  const { region, table } = tableOf(spec);
  const bucket = sweep.value.stacks.get(controllerStack(cluster))?.outputs?.Bucket;
  const script = await readFile(SCRIPT, 'utf8');

  async function awsCli(args: readonly string[]): Promise<unknown> {
    if (spec.spec.aws?.roleArn) throw new Error('the AWS CLI does not assume spec.aws.roleArn');
    const { stdout } = await promisify(execFile)('aws', [...args, '--region', region, '--output', 'json'], {
      signal,
      timeout: TIMEOUT_MS,
    }).catch(({ code, stderr = '' }: { readonly code?: unknown; readonly stderr?: string }) => {
      throw new Error(
        code === 'ENOENT'
          ? 'the AWS CLI is not installed'
          : `aws ${args[0]} ${args[1]}: ${stderr.trim().split('\n').at(-1)}`,
      );
    });
    return JSON.parse(stdout);
  }

  /** @param run runs a script as root on the instance, and rejects if the login fails */
  async function checkOn(role: InstanceRole, instance: string, run: (script: string) => Promise<string>) {
    const args = [role, '--cluster', cluster, '--table', spec.spec.aws?.tableName ?? variable('SKEP_TABLE') ?? table];
    const call = `set -- ${[...args, ...(bucket ? ['--bucket', bucket] : [])].map(shellQuote).join(' ')}\n${script}`;
    const results = await run(call).then(
      (output): readonly CheckResult[] => {
        const line = output.trim().split('\n').at(-1) ?? '';
        const reported =
          parseJson(z.array(checkResultSchema), line) ?? skipped(role, `the checks did not start: ${line}`);
        return [{ id: 'ssh-access', ...passed() }, ...reported];
      },
      (error: unknown): readonly CheckResult[] => [
        { id: 'ssh-access', outcome: 'failed', detail: describeError(error) },
        ...skipped(role, 'the login failed'),
      ],
    );
    return results.map((result) => ({ ...result, instance }));
  }

  async function checkNodes(): Promise<readonly CheckResult[]> {
    const login = await access.loginOf(ref, signal);
    if (!login.ok)
      return [
        { id: 'ssh-access', outcome: 'failed', detail: describeProblem(login.problem) },
        ...skipped('node', 'there is no key'),
      ];
    if (Object.values(login.value).every((value) => value === null))
      return skipped('node', 'the spec has no spec.aws.access.ssh');
    const view = await account.lastView(ref, signal);
    const ready = view.ok ? view.value.members.filter(({ state }) => state === 'ready') : [];
    const chosen = ['manager', 'worker'].flatMap((role) => {
      const member = ready.find((each) => each.role === role);
      return (member && instanceOf(member.hostname, member.address)) ?? [];
    });
    if (chosen.length === 0) return skipped('node', 'no node is ready');
    const results = chosen.map((instance) =>
      checkOn('node', instance.id, (call) =>
        tunnels
          .read(sshTargetForInstance(login.value, instance), call, TIMEOUT_MS, signal)
          .then(text)
          .catch((error: unknown) => Promise.reject(new Error(`${describeError(error)}${tunnelAdvice(login.value)}`))),
      ),
    );
    return (await Promise.all(results)).flat();
  }

  async function checkController(): Promise<readonly CheckResult[]> {
    if (!runsOnInstance(spec)) return skipped('controller', 'the controller has no instance of its own');
    const controller = controllerInstanceOf({ account, access, tunnels }, ref);
    const id = await controller.find(signal);
    if (!id.ok)
      return [
        { id: 'ssh-access', outcome: 'failed', detail: describeProblem(id.problem) },
        ...skipped('controller', 'there is no instance'),
      ];
    return checkOn('controller', id.value, (call) => controller.run(id.value, call, TIMEOUT_MS, signal));
  }

  const accountOptions = { ...account, awsCli, endpoint: variable('AWS_ENDPOINT_URL') };
  const results = await Promise.all([
    checkAccount(ref, sweep.value, accountOptions, signal),
    checkNodes(),
    checkController(),
  ]);
  return ok([...results.flat(), EVERYTHING_ELSE]);
}
