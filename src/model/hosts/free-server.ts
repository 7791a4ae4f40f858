/** A server that may become a node, as `skep doctor a b c` sees it. */
export interface FreeServer {
  /** What an operator types after `ssh` to get there. */
  readonly ssh: string;
  /** Why nothing is known of it. Null: its engine answers. */
  readonly trouble: string | null;
  readonly engine: FreeEngine | null;
}

export interface FreeEngine {
  readonly hostname: string;
  readonly version: string;
  readonly isInSwarm: boolean;
  /** Docker refuses a swarm while this is on. */
  readonly isLiveRestoring: boolean;
  /** How far its clock is ahead of the clock here, in ms. */
  readonly aheadMs: number;
  /** Its own address by which ssh comes in. */
  readonly address: string;
  /** TCP ports of the other servers that gave it no answer. Null: the check could not run. */
  readonly unanswered: readonly TcpPort[] | null;
}

export interface TcpPort {
  readonly address: string;
  readonly port: number;
}
