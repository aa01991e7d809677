/**
 * Returns the name as one SQL identifier, whatever it contains, and even if it is a reserved word (PostgreSQL manual,
 * "Identifiers and Key Words"). pg's `escapeIdentifier` does the same, but would load the driver for a line of advice.
 */
export const quoteIdentifier = (name: string): string => `"${name.replaceAll('"', '""')}"`;
