import type { DoctorFinding } from '../../model/finding.ts';
import type { Paint, Tone } from '../../report/paint.ts';
import { printable } from '../../report/printable.ts';
import { plural } from '../../report/words.ts';
import { wrap } from '../../report/wrap.ts';

export const LEVEL_STYLE: { readonly [L in DoctorFinding['level']]: { readonly sign: string; readonly tone: Tone } } = {
  ok: { sign: '✓', tone: 'good' },
  warning: { sign: '!', tone: 'warn' },
  trouble: { sign: '✗', tone: 'bad' },
};

/** Renders each finding with its remediation below it, followed by the totals. */
export function doctorText(findings: readonly DoctorFinding[], width: number, paint: Paint): readonly string[] {
  const lines = findings.flatMap(({ check, level, cluster, saw, cure }) => {
    const { sign, tone } = LEVEL_STYLE[level];
    const label = cluster === null ? check : `${check} (${printable(cluster)})`;
    return [
      ...wrapWithPrefix(`${sign} `, `${label}: ${printable(saw)}`, width).map((line) => paint(tone, line)),
      ...(cure === null ? [] : wrapWithPrefix('    → ', printable(cure), width)),
    ];
  });
  return [...lines, '', summarizeFindings(findings)];
}

function wrapWithPrefix(prefix: string, text: string, width: number): string[] {
  return wrap(text, width - prefix.length).map((part, i) => (i === 0 ? prefix : ' '.repeat(prefix.length)) + part);
}

export function summarizeFindings(findings: readonly Pick<DoctorFinding, 'level'>[]): string {
  const count = (level: DoctorFinding['level']): number => findings.filter((finding) => finding.level === level).length;
  const parts = [
    count('trouble') > 0 ? plural(count('trouble'), 'problem') : '',
    count('warning') > 0 ? plural(count('warning'), 'warning') : '',
  ].filter((part) => part !== '');
  return parts.length === 0 ? 'No problems found.' : `${parts.join(', ')}.`;
}
