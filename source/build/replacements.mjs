/**
 * Modules that the bundle replaces; no dependency's source is edited. A replacement must save more than 20 ms or 5 MB.
 * Each gain is the median difference in CPU time over 14 or more alternating runs with and without it, on 2 cores.
 * test/package/bundle.integration.test.ts covers them.
 */
const replacements = [
  {
    // Saves 39 ms of `status`. docker-modem always loads ssh2, but paws-top reaches ssh:// engines with the ssh command.
    specifier: /^ssh2$/,
    importer: /docker-modem/,
    contents: `exports.Client = class { constructor() { throw new Error('ssh2 is not bundled'); } };`,
  },
  {
    // Saves 60 ms of `status`. dockerode always loads its gRPC server for BuildKit, but Compose builds the images.
    specifier: /^\.\/session$/,
    importer: /dockerode/,
    contents: `module.exports = () => { throw new Error('BuildKit sessions are not bundled'); };`,
  },
  {
    // Saves 50 ms and 12 MB. An import evaluates all of a built-in module's getters, and `http.WebSocket` loads undici.
    specifier: /^node:http$/,
    importer: /\.[jt]sx?$/,
    contents: `module.exports = require('http');`,
  },
  {
    // Saves 43 ms before the first frame. Loading string-width compiles a pattern of all emoji, so it is loaded only
    // for text that needs measuring. Ink's copies of the package resolve to paws-top's.
    specifier: /^string-width$/,
    importer: /\.[jt]sx?$/,
    contents: `import { singleWidthPattern } from '../base/single-width.ts';
      export default (text, options) => {
        const visible = options?.countAnsiEscapeCodes ? text : text.replace(/\\x1b\\[[\\d;]*m/g, '');
        return singleWidthPattern.test(visible) ? visible.length : require('string-width').default(text, options);
      };`,
  },
  {
    // Saves 30 ms in profiles of `status`. pg logs in with Web Crypto, which loads slowly and needs a thread for each step.
    specifier: /^\.\/utils$/,
    importer: /pg.lib.crypto.sasl\.js$/,
    contents: `export * from '../systems/postgres/scram-crypto.ts';`,
  },
  {
    // Saves 13 ms for each key in a menu (mean of 90 keys).
    specifier: /^@alcalzone\/ansi-tokenize$/,
    importer: /ink.build.output\.js$/,
    contents: `export * from '../ui/ink/cached-tokenizer.ts';`,
  },
];

export const replacePlugin = {
  name: 'replace',
  setup({ onLoad, onResolve }) {
    for (const { specifier, importer, contents } of replacements) {
      onResolve({ filter: specifier, namespace: 'file' }, (args) =>
        importer.test(args.importer) ? { path: args.path, namespace: 'replaced' } : undefined,
      );
      onLoad({ filter: specifier, namespace: 'replaced' }, () => ({ contents, resolveDir: import.meta.dirname }));
    }
  },
};
