import type { Hono } from 'hono';
import { listStacks } from '../../local-aws/client/find-stack.ts';
import { nextOperationOf } from '../../local-aws/client/launch-rules.ts';
import type { ApiStack, RegionClient } from '../../local-aws/client/region.ts';
import { stackNameFor } from '../../local-aws/client/stack-name.ts';
import type { ListedTemplate } from '../../local-aws/client/template-catalog.ts';
import { printable } from '../../report/printable.ts';
import type { WebEnv } from '../dependencies.ts';
import type { LocalStacksDependencies } from './dependencies.ts';
import { lastChangeOf, withEarlierValues } from './earlier-form.ts';
import { type FormErrors, LaunchForm, type LaunchState } from './launch-form.tsx';
import { formOf, type RequestContext, redirect, refuse, respond } from './layout.tsx';
import { fieldsOf, refill, submittedParameters } from './parameter-fields.ts';
import { submitLaunch } from './submit-launch.ts';
import { TemplateList } from './template-list.tsx';
import { withChangeableStack } from './with-stack.ts';

/** The form that launches or updates a stack, and the choice of a template for an update. */
export function addLaunchPages(app: Hono<WebEnv>, dependencies: LocalStacksDependencies): void {
  const { region, listTemplates } = dependencies;

  async function handleForm(c: RequestContext, stack: ApiStack | null): Promise<Response> {
    // The name from the URL is only compared with the listing, and never becomes part of a path.
    const template = (await listTemplates()).templates.find(({ file }) => file === c.req.param('file'));
    if (!template) return refuse(c, 404, 'The templates directory has no such file.', stack);
    const fields = fieldsOf(template.parameters ?? [], stack);
    if (c.req.method !== 'POST') {
      const name = stack?.StackName ?? (await unusedNameFor(template.file, region));
      const blank = { template, stack, name, fields, keepOnFailure: false };
      const filled = c.req.query('from') === undefined ? blank : await withEarlierValues(blank, c.req.query(), region);
      return filled
        ? showForm(c, filled)
        : showForm(c, blank, { general: ['The earlier values are no longer available.'] });
    }
    const form = await formOf(c);
    const name = stack?.StackName ?? form.get('stack-name')?.trim() ?? '';
    const state = {
      template,
      stack,
      name,
      keepOnFailure: form.has('keep'),
      fields: fields.map((field) => refill(field, form)),
    };
    if (template.parameters === null)
      return showForm(c, state, {
        general: [...template.errors, 'Correct the file, and reload this page to submit your values again.'],
      });
    const review = await submitLaunch(state, submittedParameters(fields, form), dependencies);
    return review.ok ? redirect(c, review.value) : showForm(c, state, review.problem);
  }

  app.on(['GET', 'POST'], '/templates/:file', (c) =>
    c.req.query('stack') === undefined ? handleForm(c, null) : withChangeableStack(region, handleForm)(c),
  );

  app.get(
    '/stacks/:stack/update',
    withChangeableStack(region, async (c, stack) => {
      const { templates, warnings } = await listTemplates();
      const { file: lastFile } = await lastChangeOf(stack, region);
      const sorted = templates.toSorted(
        (a, b) =>
          Number(b.file === lastFile) - Number(a.file === lastFile) || resemblance(b, stack) - resemblance(a, stack),
      );
      const title = `Update ${stack.StackName}`;
      return respond(
        c,
        { title, parent: stack },
        <>
          <h1>{title}</h1>
          <p>
            Select the template.{' '}
            {lastFile
              ? printable(`These pages last used ${lastFile} for this stack.`)
              : 'The ones that resemble this stack come first.'}
          </p>
          <TemplateList templates={sorted} warnings={warnings} stack={stack} />
        </>,
      );
    }),
  );
}

function showForm(c: RequestContext, state: LaunchState, errors?: FormErrors): Response {
  const { stack, template } = state;
  const title = printable(stack ? `Update ${stack.StackName} from ${template.file}` : `Launch ${template.file}`);
  return respond(
    c,
    { title, parent: stack, status: errors ? 400 : 200 },
    <>
      <h1>{title}</h1>
      <LaunchForm {...state} errors={errors ?? {}} formKey={c.get('asker').formKey} />
    </>,
  );
}

async function unusedNameFor(file: string, region: RegionClient): Promise<string> {
  const launched = (await listStacks(region)).filter((stack) => nextOperationOf(stack) !== 'create');
  const base = stackNameFor(file) || 'stack';
  for (let number = 1; ; number += 1) {
    const name = number === 1 ? base : `${base}-${number}`;
    if (!launched.some(({ StackName }) => StackName === name)) return name;
  }
}

/** CloudFormation does not report the file that a stack came from. */
function resemblance({ file, description, parameters }: ListedTemplate, stack: ApiStack): number {
  if (parameters === null) return -1;
  const [declared, current] = [parameters, stack.Parameters ?? []].map((list) =>
    list
      .map(({ ParameterKey }) => ParameterKey)
      .sort()
      .join(),
  );
  return [
    stack.StackName.startsWith(stackNameFor(file)),
    description === stack.Description,
    declared === current,
  ].filter(Boolean).length;
}
