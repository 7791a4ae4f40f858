/** Null if the text is not JSON, or does not match the schema. */
export function parseJson<T>(schema: { parse(value: unknown): T }, text: string): T | null {
  try {
    return schema.parse(JSON.parse(text));
  } catch {
    return null;
  }
}
