/** A conformance test for authors of cloud provider plugins. */

/** The result of one check. */
export interface PluginTestFinding {
  /** The expected behavior, in the third person. */
  readonly check: string;
  /** `skipped`: the check could not run here, and `saw` gives the reason. */
  readonly level: 'good' | 'wrong' | 'skipped';
  /** Null if the plugin behaved as expected. */
  readonly saw: string | null;
}

export interface PluginTestRequest {
  /** A plugin's name or path. */
  readonly program: string;
  /** As in `spec.cloud.machine`. */
  readonly settings: Readonly<Record<string, unknown>>;
  /** Null lets the plugin choose. */
  readonly zone: string | null;
  /** Whether to wait until a machine accepts an SSH login. */
  readonly logsIn: boolean;
}

export interface PluginTest {
  /** The steps that the test will run, in order, with their cost if the plugin reports it. */
  steps(signal: AbortSignal): Promise<readonly string[]>;
  /** Runs the checks in order. Stops early if the plugin creates no machine, or `signal` aborts. */
  run(onFinding: (finding: PluginTestFinding) => void, signal: AbortSignal): Promise<void>;
  /** Deletes everything that the test created. Returns what remains. */
  clean(signal: AbortSignal): Promise<readonly string[]>;
}
