/**
 * A point at which a test can kill the process, to verify crash safety. `name` is `<effect>:<before|during|after>`. In
 * production, failpoints are not armed and do nothing.
 */
export type Failpoint = (name: string) => void;

export const noFailpoint: Failpoint = () => {};

/**
 * Arms the failpoints in `spec`. `name@n[,name@n…]` kills the process at the nth hit of that name, with SIGKILL so that
 * no cleanup runs. `*@n` counts all hits. The test detects the hit from the process's exit.
 */
export function armFailpoints(spec: string, kill: (name: string) => void): Failpoint {
  const armed = spec.split(',').map((entry) => {
    const [name = '', count = '1'] = entry.split('@');
    return { name, left: Number(count) };
  });
  return (name) => {
    for (const point of armed) {
      if (point.name !== name && point.name !== '*') continue;
      point.left -= 1;
      if (point.left === 0) kill(name);
    }
  };
}
