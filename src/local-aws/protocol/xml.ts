import type { OutputMap, ResponseValue } from './service.ts';

/** @param entry the element name that the service uses for list entries */
export function toXml(map: OutputMap, entry: 'member' | 'item'): string {
  const serializeValue = (value: ResponseValue): string => {
    if (value instanceof Date) return value.toISOString();
    if (Array.isArray(value)) return value.map((item) => element(entry, item)).join('');
    return typeof value === 'object' ? serializeMap(value as OutputMap) : escapeXml(String(value));
  };
  const element = (name: string, value: ResponseValue): string => `<${name}>${serializeValue(value)}</${name}>`;
  const serializeMap = (values: OutputMap): string =>
    Object.entries(values)
      .map(([name, value]) => (value === undefined ? '' : element(name, value)))
      .join('');
  return serializeMap(map);
}

const ENTITIES: Readonly<Record<string, string>> = {
  '&': '&amp;',
  '<': '&lt;',
  '>': '&gt;',
  '"': '&quot;',
  '\r': '&#13;',
};

/** Replaces all other control characters, which XML forbids even as entities. */
const escapeXml = (text: string): string =>
  text
    .replace(/[&<>"\r]/g, (char) => ENTITIES[char] ?? '')
    .replace(/[^\t\n\r\x20-\uD7FF\uE000-\uFFFD\u{10000}-\u{10FFFF}]/gu, '\uFFFD');
