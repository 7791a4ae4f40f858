import { elementsAt, type SignedCalls, textAt, type XmlElement } from '../launcher/signed-call.ts';
import { nullIf } from '../problems.ts';

/**
 * The members of all pages of an Elastic Load Balancing listing. Null only if the service says that the named resource
 * does not exist. Rejects like the SDK.
 */
export async function describeElb(
  calls: SignedCalls,
  kind: 'LoadBalancers' | 'Listeners' | 'TargetGroups',
  input: Readonly<Record<string, string>>,
  signal: AbortSignal,
): Promise<readonly XmlElement[] | null> {
  const members: XmlElement[] = [];
  let Marker: string | undefined;
  do {
    const page = await calls
      .query('elasticloadbalancing', `Describe${kind}`, { ...input, ...(Marker && { Marker }) }, signal)
      .catch(nullIf('LoadBalancerNotFound', 'TargetGroupNotFound'));
    if (page === null) return null;
    const [list] = elementsAt(page, `Describe${kind}Result`, kind);
    if (!list) throw new Error(`the response has no ${kind}`);
    members.push(...list.children);
    Marker = textAt(page, `Describe${kind}Result`, 'NextMarker');
  } while (Marker);
  return members;
}
