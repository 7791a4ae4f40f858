import type { Clock } from '../base/clock.ts';
import type { Failpoint } from '../base/failpoint.ts';
import type { Random } from '../base/random.ts';
import type { Masters } from '../providers/remote/ssh/log-in.ts';

export interface ProviderDeps {
  readonly owner: string;
  readonly state: string;
  /** The table of `--state dynamodb://TABLE`. Undefined if all state is in the `state` directory. */
  readonly stateTable: string | undefined;
  /** The specs directory, absolute. */
  readonly specs: string;
  /** `SKEP_TABLE`: name of the table of an account and region. */
  readonly table: string | undefined;
  /** The AWS region. Defaults to the SDK's. */
  readonly region?: string;
  /** Reads one of skep's environment variables. */
  readonly variable: (name: string) => string | undefined;
  /** skep's version, e.g. `0.4.0`. */
  readonly version: string;
  /** Set while the command shares its SSH connections. */
  readonly masters?: Masters | undefined;
  readonly clock: Clock;
  readonly random: Random;
  readonly failpoint: Failpoint;
}
