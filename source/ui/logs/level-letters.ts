import type { LogLevel } from '../../logs/types.ts';
import { span, type TextSpan } from '../../text/spans.ts';

/** Levels are shown as letters so that colour is never the only cue. Levels below warning have no letter. */
export const levelLetters: Readonly<Partial<Record<LogLevel, TextSpan>>> = {
  warning: span('W', 'warning'),
  error: span('E', 'bad'),
  fatal: span('F', 'bad'),
};
