// @ts-check
// Repeats a measurement, and prints its medians.

/** @typedef {import('./tools.mjs').Tool} Tool */

/** @param {number} value */
const format = (value) => (Number.isInteger(value) || value >= 100 ? value.toFixed(0) : value.toFixed(2));

/**
 * The median, with the range in parentheses.
 * @param {number[]} values
 */
function summarize(values) {
  const sorted = values.toSorted((a, b) => a - b).map(format);
  return `${sorted[Math.floor(sorted.length / 2)]} (${sorted[0]}–${sorted.at(-1)})`;
}

/**
 * The tools take turns at going first. Of two tools, the ratio is the first one's figure to the second one's in each pair.
 * @param {string} title
 * @param {readonly Tool[]} tools
 * @param {number} pairs
 * @param {(tool: Tool, pair: number) => Promise<Record<string, number>>} measure returns figures by their label
 */
export async function compare(title, tools, pairs, measure) {
  console.log(`\n${title}`);
  /** @type {Record<string, number[][]>} each label's figures, by tool and pair */
  const results = {};
  for (let pair = 0; pair < pairs; pair++)
    for (const tool of pair % 2 === 0 ? tools : tools.toReversed()) {
      const figures = Object.entries(await measure(tool, pair));
      console.log(`  ${tool.name} ${pair + 1}: ${figures.map(([, value]) => format(value)).join(', ')}`);
      for (const [label, value] of figures) {
        results[label] ??= tools.map(() => []);
        results[label][tools.indexOf(tool)].push(value);
      }
    }
  for (const [label, series] of Object.entries(results)) {
    const columns = series.map((values, i) => `${tools[i].name} ${summarize(values)}`);
    const [own, other] = series;
    if (other && !other.includes(0)) columns.push(`ratio ${summarize(own.map((value, pair) => value / other[pair]))}`);
    console.log(`${label}: ${columns.join(', ')}`);
  }
}
