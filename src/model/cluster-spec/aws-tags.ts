import { z } from 'zod';

/**
 * Stack tags. CloudFormation propagates them to every resource, so they must be valid for all the services involved.
 */

/** AWS allows 50 tags per resource ("Tagging AWS resources"). skep uses five on each machine. */
export const MAX_TAGS = 45;

/**
 * The character set is that of IAM and Auto Scaling. The key length is EC2's limit (API reference, "Tag"). The value
 * length is CloudFormation's limit, and values cannot be empty. The prefix `aws:` is reserved in keys and values, in
 * any case.
 */
export const TAG_KEY = /^(?![Aa][Ww][Ss]:|skep:)[\p{L}\p{Z}\p{N}_.:/=+@-]{1,127}$/u;
export const KEY_ALLOWED = '1 to 127 letters, digits, spaces and _.:/=+@-, not beginning with aws: or skep:';
export const TAG_VALUE = /^(?![Aa][Ww][Ss]:)[\p{L}\p{Z}\p{N}_.:/=+@-]{1,256}$/u;
export const VALUE_ALLOWED = '1 to 256 letters, digits, spaces and _.:/=+@-, not beginning with aws:';

/**
 * With skep's template, a machine reads its tags from instance metadata. EC2 then refuses to launch an instance with
 * any other tag key (User Guide, "View tags for your EC2 instances using instance metadata").
 */
export const METADATA_KEY = /^(?!(\.{1,2}|_index)$)[A-Za-z0-9_.:=+@,-]+$/;

export const awsTagsSchema = z
  .record(
    z.string().regex(TAG_KEY, `is not a valid tag key (allowed: ${KEY_ALLOWED})`),
    z.string().regex(TAG_VALUE, VALUE_ALLOWED),
  )
  .default({})
  .describe(
    'Tags for all stacks and their resources, in addition to metadata.labels. Changing them does not replace machines',
  );
