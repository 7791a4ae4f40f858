import type { ToStringOptions } from 'yaml';

/** Detects the document's indentation and spacing, so that rewritten parts match. */
export function yamlStyle(chunk: string): ToStringOptions {
  const indent = /^( +)\S/m.exec(chunk)?.[1]?.length ?? 2;
  return {
    lineWidth: 0,
    indent: indent >= 2 && indent <= 8 ? indent : 2,
    indentSeq: !/^( *)[\w-]+:[^\n]*\n(?: *#[^\n]*\n)*\1- /m.test(chunk),
    flowCollectionPadding: /\{ \S/.test(chunk),
  };
}
