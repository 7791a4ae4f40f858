const MAX_SUBNETS = 256;

/**
 * Returns the first `count` subnets of an IPv4 CIDR block, like `Fn::Cidr`.
 *
 * @param hostBits the number of host bits in each subnet
 * @returns null if the subnets do not fit, or `block` is not an IPv4 CIDR block
 */
export function networksWithin(block: string, count: number, hostBits: number): readonly string[] | null {
  const [address = '', length = ''] = block.split('/');
  const parts = address.split('.').map(Number);
  const bits = 32 - Number(length);
  const isNetwork = parts.length === 4 && parts.every((part) => Number.isInteger(part) && part >= 0 && part < 256);
  const fits =
    Number.isInteger(count) && count >= 1 && count <= MAX_SUBNETS && Number.isInteger(hostBits) && hostBits >= 0;
  if (!isNetwork || !/^\d+$/.test(length) || !(bits >= 0) || !fits || count * 2 ** hostBits > 2 ** bits) return null;
  const number = parts.reduce((sum, part) => sum * 256 + part, 0);
  const first = number - (number % 2 ** bits);
  return Array.from({ length: count }, (_, i) => `${dotted(first + i * 2 ** hostBits)}/${32 - hostBits}`);
}

const dotted = (number: number): string =>
  [24, 16, 8, 0].map((shift) => Math.floor(number / 2 ** shift) % 256).join('.');

/** Whether `inner` is not contained in `outer`. False if either is not an IPv4 CIDR block. */
export function isNetworkOutside(inner: string, outer: string): boolean {
  const [innerPrefix, outerPrefix] = [inner, outer].map((block) => Number(block.split('/')[1]));
  const startOf = (block: string): string | undefined => networksWithin(block, 1, 32 - Number(outerPrefix))?.[0];
  const outerStart = startOf(outer);
  const innerStart = startOf(`${inner.split('/')[0]}/${outerPrefix}`);
  return (
    outerStart !== undefined &&
    innerStart !== undefined &&
    (Number(innerPrefix) < Number(outerPrefix) || outerStart !== innerStart)
  );
}
