import { createRecentResults } from '../base/memoize.ts';
import { type ParsedFile, parseFile } from '../model/cluster-spec/parse.ts';

/** A release compares the local spec, the controller's and their merge, and edits each of them. */
const recent = createRecentResults<ParsedFile>(8);

/** `parseFile` for commands, whose steps each parse the same few texts. */
export const parseSpecText = (path: string, text: string): ParsedFile =>
  recent(JSON.stringify([path, text]), () => parseFile(path, text));
