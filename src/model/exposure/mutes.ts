/**
 * skep 0.11 rejects a spec that mutes a reason which it does not know. The notices about exposure are therefore muted as
 * subjects of `SpecWarning`. A mute of all spec warnings does not hide them.
 */

const KINDS = ['SwarmPortsOpen', 'DatabasePublished', 'OverlayUnencrypted'] as const;

const subjectOf = (kind: string, service?: string): string => (service ? `${kind}/${service}` : kind);

/** The edit that dismisses a notice. */
export const exposureMuteOf = (kind: (typeof KINDS)[number], service?: string): string =>
  `add {reason: SpecWarning, subject: ${subjectOf(kind, service)}} to spec.alerts.mute`;

export const isExposureMuted = (
  kind: string,
  service: string | undefined,
  mutes: readonly { readonly reason: string; readonly subject?: string | undefined }[] = [],
): boolean =>
  KINDS.some((known) => known === kind) &&
  mutes.some(({ reason, subject }) =>
    reason === 'SpecWarning'
      ? subject === kind || subject === subjectOf(kind, service)
      : reason === kind && (subject === undefined || subject === service),
  );
