/** The part of a submitted form that a change set has no field for. It is stored as the change set's description. */
interface LaunchOptions {
  /** The template's file. Empty for a change set that these pages did not create. */
  readonly file: string;
  readonly keepOnFailure: boolean;
}

export const encodeLaunchOptions = ({ file, keepOnFailure }: LaunchOptions): string =>
  String(new URLSearchParams({ file, keepOnFailure: String(keepOnFailure) }));

export function decodeLaunchOptions(description = ''): LaunchOptions {
  const values = new URLSearchParams(description);
  return { file: values.get('file') ?? '', keepOnFailure: values.get('keepOnFailure') === 'true' };
}
