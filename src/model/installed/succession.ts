/** What the leader among the installed copies knows about the managers that could run the controller after it. */
export interface Succession {
  /** The managers whose copy leads, or is a standby with the current files. */
  readonly successors: readonly string[];
  /** Why each of the other managers cannot take over. */
  readonly obstacles: Readonly<Record<string, SuccessorObstacle>>;
}

export interface SuccessorObstacle {
  readonly reason: string;
  /** Since when this leader has seen that the manager cannot take over, in ms since the epoch. */
  readonly since: number;
  /** True if the leader's latest attempt to install a copy there failed. */
  readonly hasInstallFailed: boolean;
}
