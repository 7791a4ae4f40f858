import { USER_DATA_BUDGET_BYTES } from '../../../model/cluster-spec/aws-schema.ts';
import type { DesiredStack } from '../cloudformation/desired-stack.ts';
import type { DescribedStack } from '../cloudformation/stacks.ts';

/**
 * Pools created by skep 0.3 retain their original template. Its boot script lacks the setting that lets Docker 28 and
 * later join older managers, so an upgrade would stall at the first new node. skep therefore prepends the setting to
 * `userData.before`, the script that runs first.
 */

/** Never change this text, because that would update every stack that contains it. */
const DISABLE_ALPN_SCRIPT = `#!/bin/sh
set -e
at=/etc/systemd/system/docker.service.d
mkdir -p $at
printf '[Service]\\nEnvironment=GRPC_ENFORCE_ALPN_ENABLED=false\\n' >$at/skep.conf
systemctl daemon-reload
`;
/** Replaces this file with the user's script, which is appended to it, and executes that. */
const EXEC_USER_SCRIPT = `sed '1,/^exec /d' "$0" >"$0.own"
chmod 700 "$0.own"
mv "$0.own" "$0"
exec "$0"
`;

/** Whether skep 0.3 created the cluster. All later base templates have this parameter. */
export const isLegacyBase = (base: DescribedStack): boolean => !('SubnetBits' in base.parameters);

/**
 * Adds the setting only if the pool's machines are being replaced anyway. A different script creates a new launch
 * template version, and 0.3 agents cannot report that their machines are still up to date, so skep would replace them
 * all.
 */
export function withAlpnWorkaround(desired: DesiredStack, stack: DescribedStack | undefined): DesiredStack {
  const { MachineHash, UserDataBefore = '' } = desired.parameters;
  const current = stack?.parameters;
  if (!current || (current.MachineHash === MachineHash && current.UserDataBefore === UserDataBefore)) return desired;
  const userScript = Buffer.from(UserDataBefore, 'base64');
  const script = Buffer.concat([
    Buffer.from(userScript.length > 0 ? DISABLE_ALPN_SCRIPT + EXEC_USER_SCRIPT : DISABLE_ALPN_SCRIPT),
    userScript,
  ]);
  const parameters = { ...desired.parameters, UserDataBefore: script.toString('base64') };
  return fitsUserData(parameters) ? { ...desired, parameters } : desired;
}

/** EC2 limits the size of user data. If the setting does not fit, it is omitted so that instances can still launch. */
function fitsUserData({
  EngineConfig = '',
  UserDataBefore = '',
  UserDataAfter = '',
  AgentSource = '',
}: Parameters): boolean {
  return (
    EngineConfig.length + UserDataBefore.length + UserDataAfter.length + AgentSource.length <= USER_DATA_BUDGET_BYTES
  );
}

type Parameters = DesiredStack['parameters'];
