/**
 * SGR parameters for the colours that distinguish services. They carry no status meaning and are readable on dark and
 * light backgrounds. The order is fixed, so that a service has the same colour in the UI and in piped output.
 */
export const serviceHues = {
  cyan: '36',
  magenta: '35',
  blue: '34',
  green: '32',
  'strong-cyan': '1;36',
  'strong-magenta': '1;35',
  'strong-blue': '1;34',
  'strong-green': '1;32',
} as const;
export type ServiceHue = keyof typeof serviceHues;

const hues = Object.keys(serviceHues) as ServiceHue[];

/** Returns a stable colour for a name. Names that differ only in their last digit normally get different colours. */
export const hueOf = (name: string): ServiceHue =>
  hues[[...name].reduce((sum, letter) => sum + (letter.codePointAt(0) ?? 0), 0) % hues.length] ?? 'cyan';
