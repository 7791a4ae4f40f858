/** `status.phase` for a field, `status.phase = Ready` for each value that is listed for it. */
export function fieldsOf(schema: unknown, path: string): readonly string[] {
  if (schema === null || typeof schema !== 'object') return [];
  const {
    properties,
    items,
    additionalProperties,
    anyOf,
    oneOf,
    enum: values,
    const: value,
  } = schema as Record<string, unknown>;
  const below = Object.entries(properties ?? {}).flatMap(([key, field]) => {
    const at = path === '' ? key : `${path}.${key}`;
    return [at, ...fieldsOf(field, at)];
  });
  const either = [anyOf, oneOf].flatMap((list) =>
    Array.isArray(list) ? list.flatMap((one) => fieldsOf(one, path)) : [],
  );
  const listed = [...(Array.isArray(values) ? values : []), ...(value === undefined ? [] : [value])];
  return [
    ...below,
    ...fieldsOf(items, `${path}[]`),
    ...fieldsOf(additionalProperties, `${path}.*`),
    ...either,
    ...listed.map((one) => `${path} = ${JSON.stringify(one)}`),
  ];
}
