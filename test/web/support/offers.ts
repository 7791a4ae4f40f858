const ENTITIES: Readonly<Record<string, string>> = { amp: '&', lt: '<', gt: '>', quot: '"', '#39': "'" };

/** The commands that have a Copy button, as it copies them. */
export const copiedIn = (html: string): readonly string[] =>
  [...html.matchAll(/<span class="command">(.*?)<\/code>/gs)].map(([, code = '']) =>
    code.replaceAll(/<[^>]+>/g, '').replaceAll(/&(#?\w+);/g, (entity, name) => ENTITIES[name] ?? entity),
  );
