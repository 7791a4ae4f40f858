import type { Context } from 'hono';
import type { Child } from 'hono/jsx';
import type { ContentfulStatusCode } from 'hono/utils/http-status';
import { uuidOf } from '../../local-aws/client/find-stack.ts';
import type { ApiStack } from '../../local-aws/client/region.ts';
import { Text } from '../cloudformation/stack-parts.tsx';
import type { WebEnv } from '../dependencies.ts';
import { Frame, htmlOf } from '../parts.tsx';

export type RequestContext = Context<WebEnv>;

/** Like every link, this is relative to the home page, because the token's cookie applies only below its private path. */
export const stackPath = (stackId: string): string => `stacks/${uuidOf(stackId)}`;

export const reviewPath = (stackId: string, changeSet: string): string =>
  `${stackPath(stackId)}/changes/${encodeURIComponent(changeSet)}`;

/** @param stack the stack to update, or null to launch one */
export const templatePath = (file: string, stack: ApiStack | null): string =>
  `templates/${encodeURIComponent(file)}${stack ? `?stack=${uuidOf(stack.StackId)}` : ''}`;

export const depthOf = (c: RequestContext): number => c.req.path.split('/').length - 2;

/** @param path relative to the home page */
export const redirect = (c: RequestContext, path: string): Response => c.redirect('../'.repeat(depthOf(c)) + path, 303);

interface PageOptions {
  readonly title: string;
  /** Never for a page with fields, because a refresh resets them. */
  readonly live?: boolean;
  /** The stack that the breadcrumb leads back to. */
  readonly parent?: ApiStack | null;
  readonly status?: ContentfulStatusCode;
}

export function respond(c: RequestContext, options: PageOptions, content: Child): Response {
  const { title, live = false, parent, status = 200 } = options;
  const page = (
    <Frame title={title} live={live} depth={depthOf(c)}>
      <div class="flow cloudformation">
        {c.req.path !== '/' && (
          <nav class="path" aria-label="Breadcrumb">
            <a href="./">Local CloudFormation</a>
            {parent && <a href={stackPath(parent.StackId)}>{parent.StackName}</a>}
          </nav>
        )}
        {content}
      </div>
    </Frame>
  );
  // Outputs may be secrets, which must not reach the browser's disk cache.
  return c.html(htmlOf(page), status, { 'Cache-Control': 'no-store' });
}

/** Responds with a page that only says why the request was refused. */
export function refuse(
  c: RequestContext,
  status: 403 | 404 | 409,
  reason: string,
  parent: ApiStack | null = null,
): Response {
  const title = status === 404 ? 'Page not found' : 'Nothing was done';
  return respond(
    c,
    { title, status, parent },
    <>
      <h1>{title}</h1>
      <Alert lines={[reason]} />
    </>,
  );
}

export const Alert = ({ lines }: { readonly lines: readonly string[] }) =>
  lines.length === 0 ? null : (
    <p class="banner warn lines" role="alert">
      <Text of={lines.join('\n')} />
    </p>
  );

interface FormProps {
  readonly action: string;
  readonly formKey: string;
  readonly children?: Child;
}

export const Form = ({ action, formKey, children }: FormProps) => (
  <form method="post" class="ask" action={action}>
    <input type="hidden" name="key" value={formKey} />
    {children}
  </form>
);

/** The confirmation of a change that loses data. */
export const TypedName = ({ name }: { readonly name: string }) => (
  <label>
    <span>
      Type <b>{name}</b> to confirm
    </span>
    <input name="typed" required autocomplete="off" autocapitalize="off" spellcheck={false} />
  </label>
);

/** Why the submitted `TypedName` is refused. Null if it is right. */
export const typedNameRefusal = (form: URLSearchParams, { StackName }: ApiStack): string | null =>
  form.get('typed')?.trim() === StackName
    ? null
    : `Nothing was done: the name you entered does not match ${StackName}.`;

export const formOf = async (c: RequestContext): Promise<URLSearchParams> => new URLSearchParams(await c.req.text());
