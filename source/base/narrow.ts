/**
 * Printable ASCII and the symbols that we draw ourselves: one column each, so they need no measuring. In the bundle Ink asks here
 * first too (see .esbuild.mjs).
 */
export const narrow = /^[ -~│─╭╮╰╯└▁▂▃▄▅▆▇█▓●▲✖✔×·★–…−↑↓→←▏⇧‹›⠀-⣿]*$/;
