/**
 * Returns the launcher's first lines, which must start Node.js as `node -- FILE`; the comment in the launcher says why.
 *
 * A shebang cannot do that on Linux, which passes `node --` as one word that BusyBox's env cannot split. So the file
 * starts as a shell script, whose second line runs Node.js and is a harmless string in JavaScript. Windows has no
 * /bin/sh, and npm's shims there call the program in the first line (npm/cmd-shim#152). Choosing at build time works,
 * because an installation from git is built on the machine that runs it.
 */
const firstLines = (platform) =>
  platform === 'win32' ? '#!/usr/bin/env node --' : `#!/bin/sh\n':' //; exec node -- "$0" "$@"`;

/** The commands that start from a single script (status-script.mjs). */
export const scriptCommands = 'status logs env exec run psql redis-cli start stop restart'.split(' ');

/** Returns the text of dist/cli.js. */
export const formatLauncher = (platform) => `${firstLines(platform)}
// Without the dashes, Node.js would itself read an --env-file before we can refuse it, and obey the NODE_OPTIONS in it.
if (Number(process.versions.node.split('.')[0]) >= 26) {
  if (${JSON.stringify(scriptCommands)}.includes(process.argv[2])) import('./bundle/status-launch.cjs');
  else Promise.all([import('node:module'), import('node:v8')]).then(([{ enableCompileCache }, v8]) => {
    // V8's optimizing compilers cost the screen 17 MB, and would already run while modules load (see low-memory.ts).
    v8.setFlagsFromString('--no-maglev --no-turbofan');
    // process.exit hangs if a background compilation is waiting for a garbage collection (nodejs/node#54918).
    v8.setFlagsFromString('--no-concurrent-sparkplug');
    // WebAssembly has its own flags. Without them, V8 optimizes Ink's layout engine after a few minutes, which costs 8 MB.
    v8.setFlagsFromString('--no-wasm-dynamic-tiering --no-wasm-tier-up --wasm-wrapper-tiering-budget=1000000000');
    // Caching V8's compiled code in the temporary directory saves 20 ms per start.
    enableCompileCache();
    return import('./bundle/cli.js');
  });
} else {
  process.stderr.write('paws-top needs Node.js 26 or newer; this is ' + process.version + '\\n');
  process.exitCode = 1;
}
`;
