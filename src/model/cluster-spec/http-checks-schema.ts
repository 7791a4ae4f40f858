import { z } from 'zod';

const isHttpUrl = (text: string): boolean => /^https?:\/\/\S+$/.test(text) && URL.canParse(text);

/** The URL as skep shows it. A query may contain a token, which must not reach a chat or a metric. */
export function shownUrlOf(text: string): string {
  const { origin, pathname } = new URL(text);
  return origin + pathname;
}

const httpCheckSchema = z.strictObject({
  url: z
    .string()
    .max(500)
    .refine(isHttpUrl, { error: 'not a URL (allowed: such as https://shop.example.com/health)' })
    .refine((text) => !isHttpUrl(text) || new URL(text).username + new URL(text).password === '', {
      error: 'must not contain credentials (allowed: a URL that needs no login, or status: 401)',
    })
    .meta({ examples: ['https://shop.example.com/health'] })
    .describe('Requested with GET every 10 seconds. Redirects are not followed'),
  status: z.int().min(200).max(599).optional().describe('The expected status; if omitted: any below 400'),
});

export const httpChecksSchema = z
  .array(httpCheckSchema)
  .max(20)
  .refine(
    (checks) => new Set(checks.map(({ url }) => (isHttpUrl(url) ? shownUrlOf(url) : url))).size === checks.length,
    { error: 'two checks have the same host and path (allowed: each once)' },
  );
