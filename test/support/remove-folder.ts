import { rm } from 'node:fs/promises';

/** For the end of a test. A write that was under way, or a program that is just ending, may put a file back meanwhile. */
export const removeFolder = (path: string): Promise<void> => rm(path, { recursive: true, force: true, maxRetries: 10 });
