import { nextOperationOf } from '../../local-aws/client/launch-rules.ts';
import type { ApiStack } from '../../local-aws/client/region.ts';
import { STACK_NAME_PATTERN, STACK_NAME_RULE } from '../../local-aws/client/stack-name.ts';
import type { ListedTemplate } from '../../local-aws/client/template-catalog.ts';
import { printable } from '../../report/printable.ts';
import { Text } from '../cloudformation/stack-parts.tsx';
import { Alert, Form, stackPath, templatePath } from './layout.tsx';
import { inputNameOf, type ParameterField } from './parameter-fields.ts';

/** Why a form was refused. */
export interface FormErrors {
  readonly general?: readonly string[];
  readonly name?: string;
  /** The stack that already has the name. */
  readonly existing?: ApiStack;
  readonly parameters?: ReadonlyMap<string, string>;
}

export interface LaunchState {
  readonly template: ListedTemplate;
  /** The stack to update, or null to launch one. */
  readonly stack: ApiStack | null;
  readonly name: string;
  readonly keepOnFailure: boolean;
  readonly fields: readonly ParameterField[];
}

interface LaunchFormProps extends LaunchState {
  readonly errors: FormErrors;
  readonly formKey: string;
}

export function LaunchForm(props: LaunchFormProps) {
  const { template, stack, keepOnFailure, errors, formKey } = props;
  const refused = [...(errors.name ? ['Stack name'] : []), ...(errors.parameters?.keys() ?? [])];
  const summary = refused.length > 0 ? [`Nothing was done. Correct these fields: ${refused.join(', ')}.`] : [];
  return (
    <>
      <p class="quiet">
        <Text of={template.description} />
      </p>
      <Alert lines={[...summary, ...(errors.general ?? template.errors)]} />
      {template.parameters !== null && (
        <Form action={templatePath(template.file, stack)} formKey={formKey}>
          {stack === null && <NameField {...props} />}
          {sectionsOf(props).map(({ label, fields }) => (
            <>
              {label && <h2>{printable(label)}</h2>}
              {fields.map((field) => (
                <Field field={field} error={errors.parameters?.get(field.name)} />
              ))}
            </>
          ))}
          <label class="check">
            <input type="checkbox" name="keep" checked={keepOnFailure} />
            Keep the resources on failure, instead of rolling back
          </label>
          <div>
            <button type="submit" class="main">
              Review
            </button>
            <a class="button" href={stack ? stackPath(stack.StackId) : './'}>
              Cancel
            </a>
          </div>
        </Form>
      )}
    </>
  );
}

/** Each field appears once, in the first of the template's groups that names it. */
function sectionsOf({ template: { groups }, fields }: LaunchState) {
  const remaining = new Set(fields);
  const sections = groups.map(({ label, names }) => ({
    label,
    fields: names.flatMap((name) => fields.filter((field) => field.name === name && remaining.delete(field))),
  }));
  const others = { label: remaining.size < fields.length ? 'Other parameters' : '', fields: [...remaining] };
  return [...sections, others].filter((section) => section.fields.length > 0);
}

const NameField = ({ name, errors: { name: error, existing } }: LaunchFormProps) => (
  <div class="field">
    <label for="stack-name">Stack name</label>
    <input
      id="stack-name"
      name="stack-name"
      value={name}
      required
      pattern={STACK_NAME_PATTERN}
      title={`A stack name has ${STACK_NAME_RULE}.`}
      aria-invalid={error ? 'true' : undefined}
      aria-describedby="stack-name-help"
    />
    <p id="stack-name-help" class="bad">
      {error}{' '}
      {existing &&
        (nextOperationOf(existing) === 'delete' ? (
          <a href={`${stackPath(existing.StackId)}/delete`}>Delete the failed stack first…</a>
        ) : (
          <a href={stackPath(existing.StackId)}>Open that stack</a>
        ))}
    </p>
  </div>
);

function hintOf({ type, isSecret, fallback, wasCleared }: ParameterField): string {
  if (wasCleared) return 'Enter this value again: skep never returns a secret to the browser.';
  if (isSecret && fallback) return `Leave this field empty to use the ${fallback} value.`;
  return type.includes('List') ? 'Separate the items with commas.' : '';
}

const Field = ({ field, error }: { readonly field: ParameterField; readonly error: string | undefined }) => (
  <div class="field">
    <label for={inputNameOf(field)}>{field.name}</label>
    <Control field={field} isInvalid={error !== undefined} />
    <p id={`${inputNameOf(field)}-help`} class="quiet">
      {error && <b class="bad">{printable(`${field.name}: ${error}`)}</b>}
      <span>
        <Text of={field.description} />
      </span>
      <span>{hintOf(field)}</span>
    </p>
  </div>
);

function Control({ field, isInvalid }: { readonly field: ParameterField; readonly isInvalid: boolean }) {
  const { value, choices, isSecret, wasCleared = false } = field;
  const id = inputNameOf(field);
  const attributes = {
    id,
    name: id,
    // Otherwise the next submission would silently use the default instead of the secret that was entered.
    required: wasCleared,
    'aria-describedby': `${id}-help`,
    'aria-invalid': isInvalid ? ('true' as const) : undefined,
  };
  if (isSecret) return <input {...attributes} type="password" autocomplete="new-password" />;
  if (choices.length > 0)
    return (
      <select {...attributes}>
        {(choices.includes(value) ? choices : [value, ...choices]).map((choice) => (
          <option value={choice} selected={choice === value}>
            {printable(choice)}
          </option>
        ))}
      </select>
    );
  // An input drops line breaks, and HTML drops the first one of a textarea.
  if (/[\r\n]/.test(value)) return <textarea {...attributes} rows={5}>{`\n${value}`}</textarea>;
  // With autocomplete="off", a browser would reset the field when the user returns from the review.
  return <input {...attributes} value={value} autocapitalize="off" />;
}
