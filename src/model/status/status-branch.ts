import { z } from 'zod';

/** The file on the status branch that says which controller has published each status file. */
export const PUBLISHERS_FILE = '_publishers.json';

/** By file name. A file that skep 0.12 or earlier has published has no entry. */
export const publishersSchema = z.record(
  z.string(),
  z.object({
    /** Equal for a leader and its standbys, and different for controllers with other clusters. */
    id: z.string(),
    /** The controller's specs directory, relative to the root of the repository. */
    specs: z.string(),
  }),
);
