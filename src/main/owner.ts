import { hostname } from 'node:os';
import { resolve } from 'node:path';
import { sha256 } from '../model/hash.ts';

/** The default for `--owner`: a hash of the absolute specs and status paths, without resolving symlinks. */
export function defaultOwner(specs: string, status: string): string {
  return sha256(`${resolve(specs)}\n${resolve(status)}`).slice(0, 12);
}

/** Uniquely identifies a controller process. */
export const controllerId = (pid: number, salt: string): string => `${hostname()}-${pid}-${salt}`;
