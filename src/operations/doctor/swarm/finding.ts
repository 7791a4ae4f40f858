import type { DoctorFinding } from '../../../model/finding.ts';
import type { NetworkRemediation } from '../../../model/network.ts';

/** A `skep doctor` finding for a swarm: the problem, its impact, and remediations. */
export interface SwarmFinding extends Pick<DoctorFinding, 'check' | 'level' | 'saw'> {
  readonly effect?: string;
  readonly remediations?: readonly NetworkRemediation[];
}
