export const SUBJECT_KINDS = ['Node', 'Stack', 'Service', 'Controller', 'Field', 'Site', 'Resource'] as const;

/** What a problem is about. Each subject is notified separately. */
export interface Subject {
  readonly kind: (typeof SUBJECT_KINDS)[number];
  readonly name: string;
}

export const nodeSubject = (name: string): Subject => ({ kind: 'Node', name });
export const stackSubject = (name: string): Subject => ({ kind: 'Stack', name });
export const serviceSubject = (name: string): Subject => ({ kind: 'Service', name });
