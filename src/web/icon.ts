const HIVE =
  'M16 3C9.6 3 5 8.7 4.3 17c-.2 3.2 0 6.3.6 9.4A2 2 0 0 0 6.900 28h18.200a2 2 0 0 0 2-1.600c.6-3.100.8-6.200.6-9.400C27 8.700 22.400 3 16 3z';

/** A named fleet's favicon: its first letter on its own color, so that tabs of different fleets are distinguishable. */
export const iconOf = (fleet: string): string =>
  `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 32 32"><path fill="hsl(${hueOf(fleet)} 80% 30%)" stroke="#fff" d="${HIVE}"/>` +
  `<text x="16" y="24" fill="#fff" font-family="sans-serif" font-size="19" font-weight="700" text-anchor="middle">${letterOf(fleet)}</text></svg>\n`;

/** Names start with a letter or digit, so no escaping is needed. */
const letterOf = (fleet: string): string => String.fromCodePoint(fleet.codePointAt(0) ?? 63).toUpperCase();

/** FNV-1a, so that similar names get different colors. */
function hueOf(text: string): number {
  let hash = 0x811c9dc5;
  for (const byte of Buffer.from(text)) hash = Math.imul(hash ^ byte, 0x01000193) >>> 0;
  return hash % 360;
}
