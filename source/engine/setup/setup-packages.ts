import { plural } from '../../base/format.ts';

/** Returns a parser that turns apt-get output into progress text, or null for other lines. The package count comes first. */
export function createAptProgressParser(): (line: string) => string | null {
  let total = 0;
  let steps = 0;
  const withPercent = (text: string): string =>
    total === 0 ? text : `${text} (${Math.min(99, Math.floor((100 * steps) / (2 * total)))} %)`;
  return (line) => {
    const counted = /^(\d+) upgraded, (\d+) newly installed/.exec(line);
    if (counted !== null) {
      total = Number(counted[1]) + Number(counted[2]);
      steps = 0;
      return total === 0 ? null : withPercent(`fetching ${plural(total, 'package')}`);
    }
    const worked = /^(Unpacking|Setting up) (\S+)/.exec(line);
    if (worked === null) return null;
    const [, what = '', name = ''] = worked;
    steps += 1;
    return withPercent(`${what.toLowerCase()} ${name.replace(/(:\w+)?\.*$/, '')}`);
  };
}
