import { displayWidth } from '../base/format.ts';
import { isUtf8Locale } from '../base/locale.ts';

/**
 * SGR parameters for the colours that distinguish services. They are readable on dark and light backgrounds. All lie
 * between cyan and purple, because green, yellow and red would look like a status.
 */
export const serviceColours = {
  cyan: '36',
  purple: '38;5;135',
  azure: '38;5;33',
  slate: '38;5;103',
  teal: '38;5;30',
  violet: '38;5;99',
  steel: '38;5;67',
  // The terminal's own blues, 34 and 94, are too dark on black in some palettes.
  blue: '38;5;69',
} as const;
export type ServiceColour = keyof typeof serviceColours;

const hues = Object.keys(serviceColours) as ServiceColour[];

/**
 * Assigns the least used colour to each name, and returns a lookup that gives `plain` for unknown names. A name that is
 * already in `colours` keeps its colour, and the other names are added to that map.
 */
export function assignServiceColours(
  names: readonly string[],
  colours = new Map<string, ServiceColour>(),
): (name: string) => ServiceColour | 'plain' {
  const distinct = [...new Set(names)];
  for (const name of distinct.filter((name) => !colours.has(name))) {
    const uses = hues.map((hue) => distinct.filter((other) => colours.get(other) === hue).length);
    colours.set(name, hues[uses.indexOf(Math.min(...uses))] ?? 'cyan');
  }
  return (name) => colours.get(name) ?? 'plain';
}

/**
 * Semantic styles rather than colours. Normal text is unstyled, so that problems stand out on dark and light
 * backgrounds. Yellow is unreadable on white, so a warning's text is `strong` and only its symbol is coloured.
 */
export type Style = 'plain' | 'faint' | 'strong' | 'good' | 'warning' | 'bad' | 'inverse' | 'key' | ServiceColour;

/** The terminal's display capabilities. All styling decisions are made here. */
export type Theme = {
  readonly ascii: boolean;
  /** Whether the terminal can show braille patterns. The Linux console fonts cannot. */
  readonly braille: boolean;
  readonly paint: Readonly<Record<Style, (text: string) => string>>;
  /** Applies raw SGR parameters (`1;31`) requested by the text's source. Returns plain text if colours are off. */
  readonly sgr: (text: string, codes: string) => string;
  /** Makes the text a hyperlink (OSC 8), except on the Linux console, which may print the URL. */
  readonly link: (text: string, url: string) => string;
  /** The final output step for a line: keeps Unicode, or converts it to ASCII of the same width. */
  readonly encode: (line: string) => string;
};

/** SGR parameters: 1 is bold and 2 is dim, which 22 turns off; 7 is inverse, which 27 turns off. */
type StyleCodes = { readonly on?: string; readonly off?: string; readonly color?: string };

const styleCodes: Record<Style, StyleCodes> = {
  plain: {},
  faint: { on: '2', off: '22' },
  strong: { on: '1', off: '22' },
  good: { color: '32' },
  warning: { on: '1', off: '22', color: '33' },
  bad: { on: '1', off: '22', color: '31' },
  inverse: { on: '7', off: '27' },
  key: { on: '1', off: '22', color: '36' },
  ...hueStyleCodes(),
};

function hueStyleCodes(): Record<ServiceColour, StyleCodes> {
  const entries = Object.entries(serviceColours).map(([hue, color]) => [hue, { color }]);
  return Object.fromEntries(entries) as Record<ServiceColour, StyleCodes>;
}

/** The terminal's own colours, in the order of their codes from 31. */
export const ansiColours = ['red', 'green', 'yellow', 'blue', 'magenta', 'cyan'] as const;

export type ThemeSettings = { readonly ascii?: boolean | undefined } & {
  readonly [Name in 'good' | 'warning' | 'bad']?: (typeof ansiColours)[number] | undefined;
};

const defaultColourCode = '39';

/** Builds the theme from the environment. NO_COLOR and FORCE_COLOR=0 disable colours; a non-UTF-8 locale forces ASCII. */
export function createTheme(env: Readonly<Record<string, string | undefined>>, settings: ThemeSettings = {}): Theme {
  const hasColour = (env.NO_COLOR ?? '') === '' && env.FORCE_COLOR !== '0' && env.FORCE_COLOR !== 'false';
  const ascii = settings.ascii ?? !isUtf8Locale(env, process.platform);
  const paint = Object.fromEntries(
    Object.entries(styleCodes).map(([style, sgrCodes]) => {
      if (!hasColour && style in serviceColours) return [style, (text: string) => text];

      const userColour = style === 'good' || style === 'warning' || style === 'bad' ? settings[style] : undefined;
      const colorCode = userColour ? String(31 + ansiColours.indexOf(userColour)) : sgrCodes.color;
      const color = hasColour ? colorCode : undefined;
      const on = [sgrCodes.on, color].filter(Boolean).join(';');
      const off = [sgrCodes.off, color && defaultColourCode].filter(Boolean).join(';');
      return [style, on === '' ? (text: string) => text : (text: string) => `\x1b[${on}m${text}\x1b[${off}m`];
    }),
  ) as Record<Style, (text: string) => string>;

  const sgr = hasColour ? (text: string, codes: string) => `\x1b[${codes}m${text}\x1b[0m` : (text: string) => text;
  const link: Theme['link'] = (text, url) => (env.TERM === 'linux' ? text : `\x1b]8;;${url}\x07${text}\x1b]8;;\x07`);
  return { ascii, braille: !ascii && env.TERM !== 'linux', paint, sgr, link, encode: ascii ? toAscii : (line) => line };
}

/** In each pair, a character of the first string is replaced by the one at the same position in the second. */
const substitutes: Record<string, string> = Object.fromEntries(
  [
    ['╭╮╰╯└├┤┬┴┼', '++++++++++'],
    ['╔╗╚╝═║', '####=#'],
    ['─│▏', '-|_'],
    ['▁▂▃▄▅▆▇█', '_.-=+*%#'],
    ['●▲✖★✔', 'o!X*+'],
    ['–−·…×', '--.~x'],
    ['↑↓→←‹›', '^v><<>'],
  ].flatMap(([from = '', to = '']) => [...from].map((character, index) => [character, to[index] ?? '?'])),
);

function toAscii(line: string): string {
  return line.replace(/[^\x00-\x7f]+/gu, (run) =>
    [...run].map((character) => substitutes[character] ?? '?'.repeat(displayWidth(character))).join(''),
  );
}
