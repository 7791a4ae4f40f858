import { Timed } from './time.tsx';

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

/** Renders a message, with its commands as copyable code. */
export const Sentence = ({ text }: { readonly text: string }) => (
  <>
    {text.split(COMMAND).map((piece, i) =>
      i % 2 === 1 ? (
        <span class="command">
          <Code text={piece} />{' '}
          <button type="button" aria-live="polite">
            Copy<span class="hidden"> {piece}</span>
          </button>
        </span>
      ) : (
        <Timed text={piece} />
      ),
    )}
  </>
);

/** Renders alternative remediations, one per line. */
export const RemediationList = ({ text }: { readonly text: string }) => {
  const alternatives = text.split(/; (?![^(]*\))/);
  if (alternatives.length === 1) return <Sentence text={text} />;
  return (
    <ul>
      {alternatives.map((alternative) => (
        <li>
          <Sentence text={alternative} />
        </li>
      ))}
    </ul>
  );
};

/** A command. Lines break only between words, because a flag split across lines gets mistyped. */
export const Code = ({ text }: { readonly text: string }) => (
  <code class="typed">
    {text.split(' ').map((word, i) => (
      <>
        {i > 0 && ' '}
        {word.includes('-') ? <span>{word}</span> : word}
      </>
    ))}
  </code>
);
