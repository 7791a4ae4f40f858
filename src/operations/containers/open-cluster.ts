import type { StatusFile } from '../../model/status/status.ts';
import type { NodeConnector } from '../../providers/provider.ts';

/** A cluster whose nodes a command can connect to. */
export interface OpenCluster<P extends NodeConnector = NodeConnector> {
  readonly provider: P;
  readonly file: StatusFile;
}
