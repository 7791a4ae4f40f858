// @ts-check
// V8 retains the text of every loaded module, with two bytes for each character if a single one is beyond Latin-1.
import { parseAst } from 'rolldown/parseAst';

const NOT_ASCII = /\P{ASCII}/u;

/**
 * Returns the same program in ASCII. Throws if an escape sequence would change its meaning.
 * @param {string} code
 * @param {string} name for the error
 */
export function asciiSource(code, name) {
  if (!NOT_ASCII.test(code)) return code;
  if (/(?<!\\)(\\\\)*\\\P{ASCII}/u.test(code)) throw new Error(`${name} has a backslash before a non-ASCII character`);
  const raw = code.includes('.raw') && rawTextsOf(parseAst(code)).find((text) => NOT_ASCII.test(text));
  if (raw) throw new Error(`${name} has a non-ASCII character in a String.raw template: ${raw}`);
  return code.replace(/[\u0080-\uffff]/g, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`);
}

/**
 * The source text of every `String.raw` template below this node.
 * @param {any} node
 * @returns {string[]}
 */
function rawTextsOf(node) {
  if (node === null || typeof node !== 'object') return [];
  const isRaw = node.type === 'TaggedTemplateExpression' && node.tag.property?.name === 'raw';
  const own = isRaw ? node.quasi.quasis.map((/** @type {any} */ { value }) => value.raw) : [];
  return [...own, ...Object.values(node).flatMap(rawTextsOf)];
}
