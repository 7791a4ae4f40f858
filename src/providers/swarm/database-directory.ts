/** Where the official images keep their data. */
const DATA_DIRECTORIES = /^\/var\/lib\/(postgresql(\/data|\/\d+\/docker)?|mysql)\/?$/;
/** The variables with which the postgres image moves its files. */
const VARIABLES = ['PGDATA', 'POSTGRES_INITDB_WALDIR'];

/** Whether a mount at `target` holds the files of a database server with this environment. */
export const holdsDatabase = (target: string, env: readonly string[]): boolean =>
  DATA_DIRECTORIES.test(target) ||
  env.some((entry) => VARIABLES.some((name) => `${entry}/`.startsWith(`${name}=${target.replace(/\/*$/, '/')}`)));
