/** Null if the text is not JSON, or does not match the schema. */
export function parseJson<T>(
  schema: { parse(value: unknown): T },
  text: string,
  toValue: (text: string) => unknown = JSON.parse,
): T | null {
  try {
    return schema.parse(toValue(text));
  } catch {
    return null;
  }
}
