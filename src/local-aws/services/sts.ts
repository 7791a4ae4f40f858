import { keyOf } from '../protocol/caller.ts';
import { type AwsService, validationError } from '../protocol/service.ts';
import { textAt } from '../template/json.ts';

/** AWS clients refresh credentials before they expire. */
const CREDENTIALS_TTL_MS = 60 * 60_000;

/** AWS Security Token Service. The emulator has no permissions, so every caller is authorized. */
export const createIdentityService = (now: () => number): AwsService => ({
  GetCallerIdentity: (_, { account }) => ({
    Account: account,
    UserId: account,
    Arn: `arn:aws:iam::${account}:user/skep`,
  }),
  AssumeRole(input) {
    const role = textAt(input, 'RoleArn');
    const session = textAt(input, 'RoleSessionName');
    const [, account, name] = /^arn:[^:]+:iam::(\d{12}):role\/(?:.*\/)?([^/]+)$/.exec(role) ?? [];
    if (account === undefined) throw validationError(`${role} is not the ARN of a role`);
    const Arn = `arn:aws:sts::${account}:assumed-role/${name}/${session}`;
    const credentials = { AccessKeyId: keyOf(account), SecretAccessKey: 'none', SessionToken: 'none' };
    return {
      Credentials: { ...credentials, Expiration: new Date(now() + CREDENTIALS_TTL_MS) },
      AssumedRoleUser: { AssumedRoleId: `${name}:${session}`, Arn },
    };
  },
});
