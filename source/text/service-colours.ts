/**
 * SGR parameters for the colours that distinguish services. They carry no status meaning and are readable on dark and
 * light backgrounds. The order is fixed, so that a service has the same colour in the UI and in piped output.
 */
export const serviceColours = {
  cyan: '36',
  magenta: '35',
  blue: '34',
  green: '32',
  'strong-cyan': '1;36',
  'strong-magenta': '1;35',
  'strong-blue': '1;34',
  'strong-green': '1;32',
} as const;
export type ServiceColour = keyof typeof serviceColours;

const hues = Object.keys(serviceColours) as ServiceColour[];

/** Returns a stable colour for a name. Names that differ only in their last digit normally get different colours. */
export const serviceColourOf = (name: string): ServiceColour =>
  hues[[...name].reduce((sum, letter) => sum + (letter.codePointAt(0) ?? 0), 0) % hues.length] ?? 'cyan';
