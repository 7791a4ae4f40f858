/** A log line that probably explains a crash. Like all log text, it must not be stored or sent anywhere. */
export interface LogHint {
  readonly line: string;
  /** What the line means, if it is a well-known error. Continues `SERVICE: `. */
  readonly meaning: string | null;
  readonly nextStep: string | null;
}

/** The errors of common databases, their client libraries and the C library, most specific first. */
const KNOWN_ERRORS: readonly (readonly [pattern: RegExp, meaning: string, nextStep: string])[] = [
  [
    /password authentication failed|access denied for user|WRONGPASS|NOAUTH|authentication failed|ACCESS_REFUSED|login failed for user/i,
    'a server rejected its credentials',
    "correct the user name and password in the service's variables or secrets",
  ],
  [
    /exec format error/i,
    'the image was built for another CPU architecture',
    "build the image for the node's architecture",
  ],
  [/no space left on device|ENOSPC/i, 'a disk is full', "free disk space on the task's node"],
  [
    /ENOTFOUND|EAI_AGAIN|no such host|could not translate host name|name or service not known|host not found|name resolution/i,
    'a host name does not resolve',
    'check the name, and that the other service is running and shares a network with this one',
  ],
  [
    /connection refused|ECONNREFUSED/i,
    'a server refused its connection',
    'check the host and port, and that the other service is running',
  ],
  [
    /read-only file system|EROFS/i,
    'it writes to a read-only file or directory',
    "with read_only: true, mount a tmpfs or a volume at that path. Configs and a Compose project's own files are read-only too: mount a volume there, or list the directory under the stack's data",
  ],
  [
    /permission denied|EACCES/i,
    'it lacks permission for a file or port',
    'check the owner and mode of its volumes against the user that it runs as',
  ],
];

const ERROR_WORD = /\b(fatal|panic|emerg|critical|error|exception)\b/i;
/** Such as `KeyError` or `NullPointerException`. */
const ERROR_CLASS = /[a-z](Error|Exception)\b/;
/** A failure that the program expects to overcome. */
const WARNING = /\b(warn(ing)?|retry(ing)?|waiting)\b/i;
/** An error line that only announces the exit. The cause is in the error before it. */
const EXIT_ANNOUNCEMENT =
  /\b(exit(s|ing|ed)?|abort(ing|ed)|giving up|shutting down|terminating|(command|startup) failed)\b|^npm (error|ERR!)/i;
/** The stack frames of JavaScript, Java and .NET; Python; Ruby; PHP; Rust; and Go, which prints two lines for each. */
const STACK_FRAME = new RegExp(
  [
    /^\s+(at |\.\.\. \d+ )/,
    /^\s+File ".*", line \d+/,
    /^(\s+from )?\S+:\d+:in \S+( \S+')?$/,
    /^#\d+ /,
    /^\s+\d+: \S/,
    /^\s+\S+\.(go|s):\d+|^([\w./-]+\.\S+|panic)\(.*\)$|^created by |^goroutine \d+ /,
  ]
    .map(({ source }) => source)
    .join('|'),
);
/** An error that is followed by more ordinary lines than this did not stop the program. */
const MAX_MESSAGES = 20;

const knownErrorOf = (line: string) => KNOWN_ERRORS.find(([pattern]) => pattern.test(line));

/**
 * Picks the line that most likely explains a crash: the last error, or the one before it if the last only announces the
 * exit. Null if no line looks like an error.
 * @param lines the last lines of the failed task, oldest first
 */
export function logHintOf(lines: readonly string[]): LogHint | null {
  const newestFirst = lines
    .filter((line) => line.trim() !== '' && !STACK_FRAME.test(line))
    .slice(-MAX_MESSAGES)
    .reverse();
  const last = newestFirst.findIndex((line, index) => isError(line) && (index === 0 || !isWarning(line)));
  if (last < 0) return null;
  const cause = newestFirst.slice(last).find((line) => knownErrorOf(line) || !EXIT_ANNOUNCEMENT.test(line));
  const line = cause !== undefined && isError(cause) ? cause : (newestFirst[last] ?? '');
  const [, meaning = null, nextStep = null] = knownErrorOf(line) ?? [];
  return { line, meaning, nextStep };
}

const isError = (line: string): boolean =>
  ERROR_WORD.test(line) || ERROR_CLASS.test(line) || knownErrorOf(line) !== undefined;

const isWarning = (line: string): boolean => WARNING.test(line) && !/\b(fatal|panic|emerg|critical)\b/i.test(line);
