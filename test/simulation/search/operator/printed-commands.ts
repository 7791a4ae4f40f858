/**
 * Finds commands as a person does in text that has no steps: the error of a refused command, and the message of a
 * cluster's phase.
 */

/** skep commands that take only a cluster name and options. Whatever follows is prose. */
const WITH_NAME = 'abort|backup|confirm|connect|explain|pause|rebalance|recover|release|resume|retry|rollout';
const OPTION = '--(?:now|start-over|rollout|nodes|reboot|deleted-machines)(?![\\w-])|--[a-z-]+ \\S*[^\\s;:,.)]';
/** Other subcommands, which distinguish a command from a sentence about skep. */
const SKEP = 'adopt|docker|doctor|events|exec|forward|logs|plan|rollback|run|scale|status|trust|up|update|validate';
const DOCKER = 'exec|node|service|start|swarm|system|unpause|volume';
const PROGRAMS = `skep (?:${SKEP})|docker (?:${DOCKER})|aws [a-z]+ [a-z]+-[a-z-]+|git (?:checkout|pull|reset)|ssh-keygen`;
/** Words that end a command and resume the sentence. */
const STOP_WORDS = 'a|and|as|begins|in|lets|on|or|removes|there|to|when|with';
const COMMAND = new RegExp(
  `(?<![\\w/-])(skep (?:${WITH_NAME}) [\\w.-]*\\w(?: (?:${OPTION}))*|(?:${PROGRAMS})(?![\\w-])(?: (?!\\(|(?:${STOP_WORDS})(?: |$))\\S*[^\\s;:,.)])*)`,
);

/** The commands in a sentence, as a user would copy them. */
export const commandsIn = (text: string): readonly string[] => text.split(COMMAND).filter((_, i) => i % 2 === 1);
