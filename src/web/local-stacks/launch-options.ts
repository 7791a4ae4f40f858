/** The part of a submitted form that a change set has no field for. It is stored as the change set's description. */
interface LaunchOptions {
  /** The template's file. Empty for a change set that these pages did not create. */
  readonly file: string;
  readonly keepOnFailure: boolean;
  /** The names of the secrets that the user entered, as one phrase. A change set masks old and new values alike. */
  readonly enteredSecrets: string;
}

export const encodeLaunchOptions = ({ file, enteredSecrets, keepOnFailure }: LaunchOptions): string =>
  String(new URLSearchParams({ file, enteredSecrets, keepOnFailure: String(keepOnFailure) }));

export function decodeLaunchOptions(description = ''): LaunchOptions {
  const values = new URLSearchParams(description);
  return {
    file: values.get('file') ?? '',
    enteredSecrets: values.get('enteredSecrets') ?? '',
    keepOnFailure: values.get('keepOnFailure') === 'true',
  };
}
