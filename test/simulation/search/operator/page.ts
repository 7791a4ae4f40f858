/** The page as a browser has it. */

/** Beside the name of a cluster stand the buttons that are there also when all is well. */
const TITLE = /<div class="title">[\s\S]*?<\/h1>[\s\S]*?(?=<(?:p|section|ul|div class="hold))/;

/** Where the first button of a page leads that skep offers for a reason. Null: there is none. */
export const firstButton = (page: string): string | null =>
  /<a class="button[^"]*" href="(clusters\/[^"]+\/do\/[^"]+)"/
    .exec(page.replace(TITLE, ''))?.[1]
    ?.replaceAll('&amp;', '&') ?? null;

/** What a page says will happen. How much there is now changes nothing about that. */
export const effectsOf = (page: string): string =>
  (/<ul class="effects">([\s\S]*?)<\/ul>/.exec(page)?.[1] ?? '')
    .replaceAll('</li>', ' ')
    .replaceAll(/<[^>]+>/g, '')
    .replaceAll(/\d+ (running )?(machine|task)s?/g, '$2s')
    .trim();

/** What the form of a page sends when nothing in it is changed, and a name is typed where one is asked for. */
export function formOf(page: string): Readonly<Record<string, string>> | null {
  const form = /<form method="post"[\s\S]*?<\/form>/.exec(page)?.[0];
  if (form === undefined) return null;
  const hidden = [...form.matchAll(/<input type="hidden" name="([^"]+)" value="([^"]*)"/g)];
  const typed = /name="typed"/.test(form) ? { typed: /<b>([^<]+)<\/b>/.exec(form)?.[1] ?? '' } : {};
  const accepted = /name="accepted"/.test(form) ? { accepted: 'on' } : {};
  return { ...Object.fromEntries(hidden.map(([, name = '', value = '']) => [name, value])), ...typed, ...accepted };
}
