export { redactShellCommand as withoutPasswords } from './redact/arguments.ts';
