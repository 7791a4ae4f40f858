/** The transport of a stream to an engine failed. Data in either direction may be missing. */
export class ConnectionLost extends Error {
  /** HTTP clients treat this code as a closed connection. */
  readonly code = 'ECONNRESET';
}
