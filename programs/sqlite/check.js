// Usage: node check.js FILE. Checks the integrity of a SQLite database, after applying its WAL or rollback journal.
// Prints {"verdict": "intact" | "corrupt" | "unknown", "detail": …}. It runs as a separate process, because the file
// comes from an application, and because a running check cannot be interrupted.
import process from 'node:process';
import Database from 'better-sqlite3';

function check(file) {
  try {
    const database = new Database(file, { fileMustExist: true });
    database.pragma('ignore_check_constraints = ON');
    const detail = database.pragma('integrity_check(1)', { simple: true });
    return { verdict: detail === 'ok' ? 'intact' : 'corrupt', detail };
  } catch (error) {
    // Other errors say nothing about the file: it may need a collation or a function that its application defines.
    return { verdict: /^SQLITE_(CORRUPT|NOTADB)/.test(error.code) ? 'corrupt' : 'unknown', detail: error.message };
  }
}

process.stdout.write(JSON.stringify(check(process.argv[2])));
