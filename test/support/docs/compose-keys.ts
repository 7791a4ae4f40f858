import { type KeyRule, NESTED_KEYS, SERVICE_KEYS } from '../../../src/compose/translate/keys.ts';

const RESULTS: readonly KeyRule['result'][] = ['Same', 'Translated', 'Dropped', 'Warned', 'Refused'];

/** The tables of docs/reference/compose.md. */
export const composeKeyTables = (): string =>
  Object.entries({ 'A service': SERVICE_KEYS, ...NESTED_KEYS })
    .map(([title, rules]) => [`| ${title} | Result | Note |`, '|---|---|---|', ...rowsOf(rules)].join('\n'))
    .join('\n\n');

function rowsOf(rules: Readonly<Record<string, KeyRule>>): readonly string[] {
  const keysByRule = new Map<string, string[]>();
  const entries = Object.entries(rules).sort(([, a], [, b]) => RESULTS.indexOf(a.result) - RESULTS.indexOf(b.result));
  for (const [key, { result, note }] of entries)
    keysByRule.set(`${result} | ${note}`, [...(keysByRule.get(`${result} | ${note}`) ?? []), `\`${key}\``]);
  return [...keysByRule].map(([rule, keys]) => `| ${keys.join(', ')} | ${rule} |`);
}
