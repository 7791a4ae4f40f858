import { addAbortSignal } from 'node:stream';
import type { Engine } from './engine.ts';
import { execIn } from './exec-in.ts';
import { createExecStream } from './exec-stream.ts';

/** The TCP ports on which the processes of a network namespace listen. */

export interface ListeningSocket {
  /** An IPv4 address, or `::1`. `0.0.0.0` stands for all addresses. */
  readonly address: string;
  readonly port: number;
}

/** About 50,000 connections. */
const MAX_OUTPUT_CHARACTERS = 8_000_000;

/**
 * Reads the listeners of a running container with its own `cat`, so the application sees no connection. Null if they
 * are unknown: the image has no `cat`, the container has stopped, or the engine failed before `signal` was aborted.
 */
export async function readListeners(
  engine: Engine,
  container: string,
  signal: AbortSignal,
): Promise<readonly ListeningSocket[] | null> {
  try {
    const raw = await execIn(engine, container, ['cat', '/proc/net/tcp', '/proc/net/tcp6'], signal);
    let text = '';
    for await (const chunk of addAbortSignal(signal, createExecStream(raw))) {
      text += chunk;
      if (text.length > MAX_OUTPUT_CHARACTERS) return null;
    }
    // Docker reports a missing program on stdout.
    return text.includes('local_address') ? parseListeners(text) : null;
  } catch {
    return null;
  }
}

/** State 0A is TCP_LISTEN of Linux, include/net/tcp_states.h. */
const LISTENING_ROW = /^ *\d+: ([\dA-F]+):([\dA-F]{4}) \S+ 0A /gm;

/**
 * Parses /proc/net/tcp and tcp6, whose addresses are hexadecimal words in host byte order. An IPv6 wildcard address
 * counts as the IPv4 one, which holds unless IPV6_V6ONLY is set.
 */
export const parseListeners = (text: string): readonly ListeningSocket[] =>
  [...text.matchAll(LISTENING_ROW)].flatMap(([, hex = '', port = '']) => {
    const ipv4 = /^(?:0{24}(?=0{8})|0{16}FFFF0000)?(.{8})$/.exec(hex)?.[1];
    const address = ipv4 ? Buffer.from(ipv4, 'hex').reverse().join('.') : /^0{24}01000000$/.test(hex) && '::1';
    return address ? { address, port: Number.parseInt(port, 16) } : [];
  });
