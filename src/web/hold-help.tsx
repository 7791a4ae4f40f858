import { readFileSync } from 'node:fs';

/** A paragraph or code block from the manual. */
interface Part {
  readonly isCode: boolean;
  readonly text: string;
}

/** The sections of docs/holds.md by reason, read once. Empty if the manual is missing. */
const SECTIONS = new Map<string, string>();
try {
  const page = readFileSync(new URL('../../docs/holds.md', import.meta.url), 'utf8');
  for (const [, reason = '', text = ''] of page.matchAll(/^### (\w+)\n([\s\S]*?)(?=^#|(?![\s\S]))/gm))
    SECTIONS.set(reason, text);
} catch {
  // The hold itself still gives its reason and how to release it.
}

/** The manual's section on a reason, with `NAME` replaced by the cluster name and links reduced to their text. */
function partsOf(reason: string, cluster: string): readonly Part[] {
  const text = (SECTIONS.get(reason) ?? '').replaceAll('NAME', cluster).replaceAll(/\[([^\]]+)\]\([^)]+\)/g, '$1');
  return text
    .split('```')
    .flatMap((block, i): Part[] =>
      i % 2 === 1
        ? [{ isCode: true, text: block.trim() }]
        : block.split('\n\n').map((paragraph) => ({ isCode: false, text: paragraph.trim() })),
    )
    .filter((part) => part.text !== '');
}

export const HoldHelp = ({ reason, cluster }: { readonly reason: string; readonly cluster: string }) => {
  const parts = partsOf(reason, cluster);
  if (parts.length === 0) return null;
  return (
    <details class="help">
      <summary>What {reason} means</summary>
      {parts.map(({ isCode, text }) =>
        isCode ? (
          <pre>
            <code>{text}</code>
          </pre>
        ) : (
          <p>{text.split('`').map((piece, i) => (i % 2 === 1 ? <code>{piece}</code> : piece))}</p>
        ),
      )}
    </details>
  );
};
