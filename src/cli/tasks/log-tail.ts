import type { TaskContainer } from '../../operations/containers/task-containers.ts';
import type { CliContext } from '../context.ts';

interface LogLine {
  readonly container: TaskContainer;
  readonly stream: 'stdout' | 'stderr';
  /** Docker's timestamps have a fixed width, so they sort as text. */
  readonly time: string;
  readonly text: string;
}

const TIMESTAMPED = /^(\d{4}-\d\d-\d\dT\S+) (.*)$/s;

/**
 * Retains the last lines that several runs of `docker logs --timestamps` print. A client's two streams arrive
 * independently, so only the timestamps give the order. The memory that it uses depends on `count` alone.
 */
export function createLogTail(count: number, context: CliContext) {
  const lines: LogLine[] = [];

  function last(): readonly LogLine[] {
    lines.sort((a, b) => Number(a.time > b.time) - Number(a.time < b.time));
    lines.splice(0, lines.length - count);
    return lines;
  }

  /** A context for one client, which must write whole lines. */
  function collectorFor(container: TaskContainer): CliContext {
    const collect = (stream: LogLine['stream']) => (output: string) => {
      for (const line of output.split('\n').slice(0, -1)) {
        const [, time, text = ''] = TIMESTAMPED.exec(line) ?? [];
        // The client's own errors have no timestamp.
        if (time === undefined) context[stream].write(`${line}\n`);
        else lines.push({ container, stream, time, text });
      }
      if (lines.length > 2 * count) last();
    };
    return {
      ...context,
      stdout: { ...context.stdout, write: collect('stdout') },
      stderr: { ...context.stderr, write: collect('stderr') },
    };
  }

  return { collectorFor, last };
}
