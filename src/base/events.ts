export const LEVELS = ['debug', 'info', 'warn', 'error'] as const;
export type Level = (typeof LEVELS)[number];
/** This level and those above it. */
export const levelsFrom = (level: Level): readonly Level[] => LEVELS.slice(LEVELS.indexOf(level));

/**
 * All events that skep emits. Codes are stable, and a retired number is never reused.
 * 1xx spec and source · 2xx plan · 3xx effects · 4xx loop, lease and stores · 5xx commands and the web UI · 6xx agent.
 */
export const EVENTS = {
  SKP101: { level: 'error', text: 'spec file has errors' },
  SKP102: { level: 'info', text: 'spec file is valid again' },
  SKP103: { level: 'info', text: 'cluster spec added' },
  SKP104: { level: 'info', text: 'cluster spec changed' },
  SKP105: { level: 'warn', text: 'cluster spec is missing' },
  SKP106: { level: 'error', text: 'two cluster specs have the same name, so neither is applied' },
  SKP107: { level: 'error', text: 'specs directory is missing' },
  SKP108: { level: 'info', text: 'specs directory is available again' },
  SKP109: { level: 'warn', text: 'specs directory kept changing while it was read' },
  SKP110: { level: 'warn', text: 'specs directory cannot be watched, falling back to polling' },
  SKP111: {
    level: 'warn',
    text: 'commits cannot be compared, so skep cannot detect an outdated checkout',
  },

  SKP201: { level: 'debug', text: 'plan changed' },
  SKP202: { level: 'info', text: 'phase changed' },
  SKP203: { level: 'warn', text: 'step is held' },
  SKP204: { level: 'info', text: 'hold cleared' },
  SKP205: { level: 'info', text: 'spec accepted' },
  SKP206: { level: 'warn', text: 'marked for deletion' },
  SKP207: { level: 'info', text: 'change finished' },
  SKP208: { level: 'warn', text: 'drift' },
  SKP209: { level: 'warn', text: 'recurring drift' },
  SKP210: { level: 'warn', text: 'deletion starts soon' },
  SKP211: { level: 'info', text: 'stack changed' },
  SKP212: { level: 'info', text: 'request finished' },
  SKP213: { level: 'warn', text: 'service rolled back' },
  SKP214: { level: 'warn', text: 'cluster record rebuilt' },
  SKP216: { level: 'warn', text: 'a node with data is down or has left' },
  SKP220: { level: 'warn', text: 'major upgrade is held' },
  SKP221: { level: 'info', text: 'major upgrade started' },

  SKP301: { level: 'debug', text: 'step started' },
  SKP302: { level: 'info', text: 'step completed' },
  SKP303: { level: 'warn', text: 'step encountered an error' },
  SKP304: { level: 'warn', text: 'observation encountered an error' },
  SKP305: { level: 'debug', text: 'reconciliation finished' },
  SKP306: { level: 'info', text: 'intent accepted' },
  SKP307: { level: 'warn', text: 'intent dropped, because the cluster does not exist' },
  SKP308: { level: 'debug', text: 'step is retried after a version conflict' },
  SKP309: { level: 'info', text: 'server removed, so firewall rules may be outdated' },
  SKP330: { level: 'info', text: 'certificate ordered' },
  SKP331: { level: 'info', text: 'certificate issued' },
  SKP332: { level: 'info', text: 'certificate renewed' },
  SKP333: { level: 'warn', text: 'certificate order failed' },
  SKP334: { level: 'info', text: 'proxy restarts' },
  SKP335: { level: 'info', text: 'proxy reloads' },

  SKP401: { level: 'info', text: 'lease acquired' },
  SKP402: { level: 'info', text: 'standing by, another controller holds the lease' },
  SKP403: { level: 'warn', text: 'lease lost, skep starts no further steps' },
  SKP404: { level: 'warn', text: 'lease could not be read or renewed' },
  SKP405: { level: 'info', text: 'lease released' },
  SKP406: { level: 'warn', text: 'stepping down to acquire a higher term' },
  SKP407: { level: 'info', text: 'controller started' },
  SKP408: { level: 'info', text: 'controller stopped' },
  SKP409: { level: 'error', text: 'reconciliation failed because of a bug in skep' },
  SKP410: { level: 'warn', text: 'reconciliation timed out and was aborted' },
  SKP411: { level: 'warn', text: 'some cluster records could not be listed' },
  SKP412: { level: 'error', text: 'a component of the controller crashed because of a bug in skep' },
  SKP413: { level: 'warn', text: 'history could not be written' },
  SKP414: { level: 'warn', text: 'history was corrupt, so skep moved it aside and started a new one' },
  SKP415: { level: 'warn', text: 'status could not be written' },
  SKP416: { level: 'warn', text: 'intent file cannot be read, so skep moved it aside' },
  SKP417: { level: 'warn', text: 'lease is missing, waiting in case the previous holder is still active' },
  SKP418: { level: 'info', text: 'Docker engine of local clusters' },
  SKP420: { level: 'warn', text: 'no copy is leading, so this one observes and notifies but changes nothing' },
  SKP421: { level: 'warn', text: 'this copy stops leading' },
  SKP422: { level: 'warn', text: 'an operator appointed this copy to recover the swarm' },
  SKP423: { level: 'info', text: 'files are in effect on this manager' },
  SKP424: { level: 'warn', text: 'this copy could not synchronize with the others' },
  SKP425: { level: 'info', text: 'SSH keys of lost managers revoked' },
  SKP426: { level: 'warn', text: 'SSH keys of lost managers could not be revoked, skep will retry' },
  SKP427: { level: 'error', text: 'this copy cannot store its state' },
  SKP428: { level: 'error', text: 'the state directory of this copy was wiped, so it exits' },

  SKP501: { level: 'info', text: 'command' },
  SKP502: { level: 'info', text: 'web UI started' },
  SKP503: { level: 'warn', text: 'web UI cannot be served, reconciliation continues' },
  SKP504: { level: 'error', text: 'web UI request failed because of a bug in skep' },
  SKP505: { level: 'warn', text: 'web UI token file has errors' },
  SKP506: { level: 'warn', text: 'a process on this host needs a token for the web UI' },
  SKP507: { level: 'info', text: 'service restart requested' },
  SKP508: { level: 'info', text: 'service restarted' },
  SKP509: { level: 'warn', text: 'service restart failed or was not confirmed' },
  SKP511: { level: 'info', text: 'notification sent' },
  SKP512: { level: 'warn', text: 'notification could not be sent' },
  SKP513: { level: 'error', text: 'notification receivers file has errors' },
  SKP521: { level: 'info', text: 'skep was installed on a new manager' },
  SKP522: { level: 'info', text: 'skep was removed from a server' },
  SKP523: { level: 'warn', text: 'the installed copies of skep could not be updated' },
  SKP524: { level: 'info', text: 'commit fetched from the git repository' },
  SKP525: { level: 'warn', text: 'the git repository could not be synchronized' },

  SKP601: { level: 'info', text: 'agent started' },
  SKP602: { level: 'info', text: 'swarm initialized' },
  SKP603: { level: 'info', text: 'joining the swarm' },
  SKP604: { level: 'warn', text: 'left a swarm that was never published' },
  SKP605: { level: 'warn', text: 'agent encountered an error' },
  SKP606: { level: 'info', text: 'order executed' },
  SKP607: { level: 'warn', text: 'this node received a termination notice' },
  SKP608: { level: 'info', text: 'this node has left the swarm, so its machine can be terminated' },
} as const satisfies Record<`SKP${1 | 2 | 3 | 4 | 5 | 6}${number}`, { readonly level: Level; readonly text: string }>;

export type EventCode = keyof typeof EVENTS;

/**
 * JSON-serializable fields, never secrets. `what` is a human-readable sentence that is appended to the event's text.
 */
export interface EventData {
  readonly cluster?: string;
  readonly pass?: string;
  readonly term?: number;
  readonly what?: string;
  readonly [fact: string]: unknown;
}

export interface EventSink {
  /** Never throws or blocks. */
  emit(code: EventCode, data?: EventData): void;
}

/** Formats an event as `text: what`. */
export function describeEvent(code: EventCode, data: EventData = {}): string {
  const { text } = EVENTS[code];
  return data.what ? `${text}: ${data.what}` : text;
}

/** Sends every event to every sink, even if one of them throws. */
export function fanOut(sinks: readonly EventSink[]): EventSink {
  return {
    emit(code, data) {
      for (const sink of sinks) {
        try {
          sink.emit(code, data);
        } catch {
          // A failing sink must not stop reconciliation.
        }
      }
    },
  };
}

/** Wraps a sink to add `fields` (cluster, pass, term …) to every event. */
export function withFields(sink: EventSink, fields: EventData): EventSink {
  return { emit: (code, data) => sink.emit(code, { ...fields, ...data }) };
}

/** The message of any thrown value, on one line. */
export function describeError(error: unknown): string {
  return (error instanceof Error ? error.message : String(error)).replaceAll(/\s+/g, ' ');
}
