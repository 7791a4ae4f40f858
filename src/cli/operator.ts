import { userInfo } from 'node:os';
import type { CliContext } from './context.ts';

/** Who runs the command. Containers and cron jobs often set none of the variables. */
export const operatorOf = ({ env }: Pick<CliContext, 'env'>): string =>
  env.SUDO_USER || env.USER || env.LOGNAME || accountName() || 'an unnamed operator';

/** Null if the user ID has no entry in the password database. */
function accountName(): string | null {
  try {
    return userInfo().username;
  } catch {
    return null;
  }
}
