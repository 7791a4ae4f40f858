export interface Paths {
  readonly specs: string;
  readonly status: string;
  /** If `status` is a temporary mirror of a remote controller's: the operator's own directory, which gets a copy. */
  readonly statusCopy?: string;
  /** Holds what stays on this host even when the other state is in DynamoDB: the log and simulated worlds. */
  readonly state: string;
  /** The DynamoDB table for the lease, intents, history and a copy of the statuses. If omitted, they are in `state`. */
  readonly table?: string;
  /** For controllers on their own instances, by owner ID: the table and the region, which come from the cluster's spec. */
  readonly instances?: Readonly<Record<string, { readonly table: string; readonly region: string }>>;
}
