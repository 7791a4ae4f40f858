/** `no-terminal`: nobody was asked, because stdin is not a terminal. An interrupted prompt is `declined`. */
export type Confirmation = 'confirmed' | 'declined' | 'no-terminal';

interface Prompter {
  /** Returns the line that the operator types, or null if there is no terminal. */
  ask(question: string): Promise<string | null>;
}

/**
 * Asks the operator to confirm. Without `word`, the prompt ends with `[y/N]`, and accepts `y` or `yes` in any case. With
 * `word`, only exactly that word confirms, and the question must say what to type.
 */
export async function confirm({ ask }: Prompter, question: string, word?: string): Promise<Confirmation> {
  const answer = await ask(word === undefined ? `${question} [y/N] ` : `${question}: `);
  if (answer === null) return 'no-terminal';
  const isConfirmed = word === undefined ? /^y(es)?$/i.test(answer.trim()) : answer.trim() === word;
  return isConfirmed ? 'confirmed' : 'declined';
}
