import type { Message } from './message.ts';

/** The request bodies for ntfy, Discord and Telegram. All three show a message's text verbatim. */

/** A line that contains only a URL. */
export const URL_LINE = /^https?:\/\/\S+$/;

/** ntfy's priorities: 4 vibrates and pops up on a phone, and 3 is the default. Its clients show these tags as emoji. */
const NTFY_STYLES: Readonly<Record<Message['type'], { readonly priority: number; readonly tags: readonly string[] }>> =
  {
    hello: { priority: 3, tags: [] },
    trouble: { priority: 4, tags: ['warning'] },
    over: { priority: 3, tags: ['white_check_mark'] },
  };

/** Uses ntfy's JSON form, because its header form cannot carry a UTF-8 title without extra encoding. */
export function ntfyBody({ type, title, lines, began, recovered }: Message, topic: string) {
  const style = NTFY_STYLES[recovered && began.length === 0 ? 'over' : type];
  const click = lines.find((line) => URL_LINE.test(line));
  return { topic, title, message: lines.join('\n'), ...style, ...(click && { click }) };
}

const DISCORD_SUPPRESS_EMBEDS = 4;

/**
 * Discord always interprets Markdown. Details go into code blocks, because backslash escapes would end up in a copied
 * command. A zero-width space keeps a run of backticks from closing the block.
 */
export function discordBody({ title, lines }: Message) {
  const heading = `**${title.replace(/[\\*_~|`[\]<>:@]/g, '\\$&')}**`;
  const blocks = paragraphsOf(lines).map(({ text, isUrl }) =>
    isUrl ? text : `\`\`\`\n${text.replace(/`(?=`)/g, '`\u200b')}\n\`\`\``,
  );
  return { content: [heading, ...blocks].join('\n'), allowed_mentions: { parse: [] }, flags: DISCORD_SUPPRESS_EMBEDS };
}

/**
 * Formats with entities instead of a `parse_mode`, so nothing needs escaping. Telegram detects no mentions or bot
 * commands inside a `pre` entity. Offsets count UTF-16 code units, as JavaScript strings do.
 *
 * @param chat a chat ID or `@channel`, optionally followed by `:TOPIC_ID`
 */
export function telegramBody({ title, lines }: Message, chat: string) {
  const [chatId, topicId] = chat.split(':');
  const entities = [{ type: 'bold', offset: 0, length: title.length }];
  let text = title;
  for (const paragraph of paragraphsOf(lines)) {
    if (!paragraph.isUrl) entities.push({ type: 'pre', offset: text.length + 1, length: paragraph.text.length });
    text += `\n${paragraph.text}`;
  }
  const topic = topicId === undefined ? {} : { message_thread_id: Number(topicId) };
  return { chat_id: chatId, ...topic, text, entities, link_preview_options: { is_disabled: true } };
}

/** Joins consecutive lines of text. Each URL is a paragraph of its own, so that it stays a link. */
function paragraphsOf(lines: readonly string[]): readonly { readonly text: string; readonly isUrl: boolean }[] {
  const paragraphs: { text: string; isUrl: boolean }[] = [];
  for (const line of lines) {
    const isUrl = URL_LINE.test(line);
    const previous = paragraphs.at(-1);
    if (previous && !previous.isUrl && !isUrl) previous.text += `\n${line}`;
    else paragraphs.push({ text: line, isUrl });
  }
  return paragraphs;
}
