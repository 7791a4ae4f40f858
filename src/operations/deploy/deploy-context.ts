import type { Caller, TimedCaller } from '../../base/caller.ts';
import type { Provider } from '../../providers/provider.ts';
import type { Output } from '../../report/output.ts';
import type { OpenCluster } from '../containers/open-cluster.ts';

/** What the steps of `skep deploy` receive from the command: its terminal, and one connection to the cluster. */
export interface DeployContext extends Caller, TimedCaller {
  readonly cwd: string;
  /** For the output of a child process, such as a build. */
  readonly stderr: { write(text: string): unknown; readonly isTTY?: boolean } & Pick<Output, 'lend'>;
  /** Whether an operator watches stderr, even if a child process may not write to it directly. */
  readonly isTerminal: boolean;
  /** Writes results to stdout. Control characters are escaped, so each line is its own item. */
  print(lines: readonly string[] | string): void;
  /** Like `print`, for progress and warnings on stderr. */
  warn(lines: readonly string[] | string): void;
  /** On a terminal: shows one line, which the next output replaces. */
  readonly showProgress?: Output['showProgress'];
  /** Returns the line that the operator types, or null if there is no terminal. */
  ask(question: string): Promise<string | null>;
  /** Runs `cleanUp` when the command ends, also if it fails. */
  defer(cleanUp: () => Promise<void>): void;
  /** Connects to the nodes of a real cluster on the first call. The command closes the connection. */
  nodes(): Promise<OpenCluster>;
  /** Like `nodes`, with the whole provider, which loads more slowly. It also opens a simulated cluster. */
  provider(): Promise<OpenCluster<Provider>>;
}
