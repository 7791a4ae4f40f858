import { gunzipSync, gzipSync } from 'node:zlib';

/** Where a provider stores the cluster record, and how large the record may be there. */
export interface RecordStore {
  readonly name: string;
  readonly limitBytes: number;
  /** The record is stored compressed, because the store bills each request by its size. */
  readonly compresses: boolean;
}

/** An item has at most 400 KiB, including its key and its other attributes. */
export const TABLE_ITEM: RecordStore = { name: 'DynamoDB item', limitBytes: 409_000, compresses: true };

/** Swarm rejects a Raft transaction above 1.5 MiB. The config also has the list of the servers. */
export const SWARM_CONFIG: RecordStore = { name: 'swarm config', limitBytes: 1_400_000, compresses: false };

/** The record as the store has it. Earlier versions stored text, which is still read. */
export const encodeRecord = (text: string, { compresses }: RecordStore): string | Uint8Array =>
  compresses ? gzipSync(text) : text;

/** Bytes that are damaged decode to the empty text, which is an unreadable record. */
export function decodeRecord(stored: string | Uint8Array): string {
  try {
    return typeof stored === 'string' ? stored : String(gunzipSync(stored));
  } catch {
    return '';
  }
}

/** The share of the store's limit that a record needs. Text that almost fills a store that compresses needs far less. */
export function usageOf(text: string, { limitBytes, compresses }: RecordStore): number {
  const bytes = Buffer.byteLength(text);
  return (compresses && bytes > limitBytes / 2 ? gzipSync(text).length : bytes) / limitBytes;
}
