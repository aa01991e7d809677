/**
 * Bundles the command into dist/ and the backend application into compose/backend/dist/.
 *
 * dist/cli.js is a launcher that any old Node.js can parse. The rest is in dist/bundle/, at the same depth as the modules
 * in source/, so that `new URL('../../compose/', import.meta.url)` works in both. The bundle is split at every `import()`
 * for lazy loading and needs nothing from node_modules at run time. Worker threads get their own entry points, because
 * they are started by URL.
 */
import { chmodSync, copyFileSync, existsSync, globSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname } from 'node:path';
import { build } from 'esbuild';

process.chdir(import.meta.dirname);

/** Stubs for packages that are unused or cannot be bundled. */
const stubs = {
  // Ink's developer tools, only with DEV=true.
  'react-devtools-core': 'export default {};',
  // A native module. docker-modem always loads it for ssh:// engines, but paws-top uses the ssh command instead.
  ssh2: `exports.Client = class { constructor() { throw new Error('ssh2 is not bundled'); } };`,
};

/** dockerode's BuildKit session loads gRPC (100 ms, 20 MB) and is unused, because Compose builds the images. */
const noBuildKit = /dockerode\/lib\/(session|buildkit)\.js$/;

const patchPlugin = {
  name: 'bundling',
  setup({ onLoad, onResolve }) {
    onResolve({ filter: new RegExp(`^(${Object.keys(stubs).join('|')})$`) }, ({ path }) => ({
      path,
      namespace: 'stub',
    }));
    onLoad({ filter: /.*/, namespace: 'stub' }, ({ path }) => ({ contents: stubs[path] }));
    onLoad({ filter: noBuildKit }, () => ({
      contents: `module.exports = () => { throw new Error('BuildKit sessions are not bundled'); };`,
    }));
    onResolve({ filter: /^string-width$/ }, ({ namespace }) =>
      namespace === 'width' ? undefined : { path: 'string-width', namespace: 'width' },
    );
    onLoad({ filter: /.*/, namespace: 'width' }, () => ({ contents: width, resolveDir: import.meta.dirname }));
    // Skip meow's package.json normalization (20 ms); paws-top passes the name itself.
    onLoad({ filter: /meow\/build\/dependencies\.js$/ }, ({ path }) => ({
      contents: patchFile(path, 'var normalizeExports = requireNormalize();', 'var normalizeExports = () => {};'),
    }));
    // docker-modem formats every request at full depth for a debug message, even if debugging is off.
    onLoad({ filter: /docker-modem\/lib\/modem\.js$/ }, ({ path }) => ({
      contents: patchFile(path, "debug('Sending: %s',", "debug.enabled && debug('Sending: %s',"),
    }));
    onLoad({ filter: /etcd3\/lib\/connection-pool\.js$/ }, ({ path }) => ({
      contents: withoutProtoFiles(path),
    }));
  },
};

/**
 * string-width makes V8 compile a pattern of all emoji, which adds 50 ms to startup. Ink and its dependencies each have a
 * copy, but mostly measure paws-top's own symbols, so this wrapper loads it only for other text.
 */
const width = `import { singleWidthPattern } from './source/base/single-width.ts';
export default (text, options) => (singleWidthPattern.test(text) ? text.length : require('string-width').default(text, options));`;

/** Returns a dependency's source with one line replaced. Throws if the line is not found. */
function patchFile(path, line, replacement) {
  const code = readFileSync(path, 'utf8');
  if (!code.includes(line)) throw new Error(`cannot patch ${path}: the expected line was not found`);
  return code.replace(line, () => replacement);
}

/** etcd3 loads its .proto files from disk on every start. This parses them at build time and inlines them as JSON. */
function withoutProtoFiles(path) {
  // biome-ignore lint/suspicious/noTemplateCurlyInString: it is etcd3's code
  const loading = '(0, proto_loader_1.loadSync)(`${__dirname}/../proto/rpc.proto`,';
  const requireBesideLoader = createRequire(createRequire(path).resolve('@grpc/proto-loader'));
  const { Root } = requireBesideLoader('protobufjs');
  const protocol = new Root().loadSync(`${dirname(path)}/../proto/rpc.proto`, { keepCase: true }).toJSON();
  return patchFile(path, loading, `(0, proto_loader_1.fromJSON)(${JSON.stringify(protocol)},`);
}

/** Defines the globals that CommonJS packages expect. */
const commonJs = `import { createRequire as __createRequire } from 'node:module'; const require = __createRequire(import.meta.url), __dirname = import.meta.dirname;`;

/** Names are kept for readable stack traces. Whitespace is removed, because V8 keeps the source in memory. */
const common = {
  bundle: true,
  platform: 'node',
  format: 'esm',
  define: { 'process.env.NODE_ENV': '"production"', 'process.env.DEV': '"false"' },
  minifySyntax: true,
  minifyWhitespace: true,
  lineLimit: 160,
  legalComments: 'none',
  banner: { js: commonJs },
  plugins: [patchPlugin],
  metafile: true,
  logLevel: 'warning',
};

const launcher = `#!/usr/bin/env node
if (Number(process.versions.node.split('.')[0]) >= 22) {
  // Caching V8's compiled code in the temporary directory saves 20 ms per start.
  import('node:module').then(({ enableCompileCache }) => {
    if (enableCompileCache) enableCompileCache();
    return import('./bundle/cli.js');
  });
} else {
  process.stderr.write('paws-top needs Node.js 22 or newer; this is ' + process.version + '\\n');
  process.exitCode = 1;
}
`;

/** Collects the licence texts of the bundled packages, which must be distributed with them. */
function licences(metafiles) {
  const folders = new Set(
    metafiles.flatMap(({ inputs }) =>
      Object.keys(inputs).flatMap((input) => input.match(/^.*node_modules\/(?:@[^/]+\/)?[^/]+/)?.[0] ?? []),
    ),
  );
  const texts = [...folders].sort().map((folder) => {
    const { name, version, license } = JSON.parse(readFileSync(`${folder}/package.json`, 'utf8'));
    const file = globSync(`${folder}/{LICEN[SC]E,licen[sc]e}*`)[0];
    return `${name} ${version}: ${license}\n\n${file === undefined ? '' : readFileSync(file, 'utf8').trim()}`;
  });
  return `${texts.join(`\n\n${'-'.repeat(80)}\n\n`)}\n`;
}

const bundles = [
  build({
    ...common,
    entryPoints: [
      { in: 'source/cli.ts', out: 'cli' },
      { in: 'source/logs/finder/finder-worker.ts', out: 'finder-worker' },
    ],
    outdir: 'dist/bundle',
    splitting: true,
    target: 'node22',
  }),
];
if (existsSync('compose/backend/server.ts')) {
  // The image has Debian's Node.js 20.
  const outfile = 'compose/backend/dist/server.mjs';
  bundles.push(build({ ...common, entryPoints: ['compose/backend/server.ts'], outfile, target: 'node20' }));
}
// esbuild has already printed the errors.
const results = await Promise.all(bundles).catch(() => process.exit(1));
const written = new Set(results.flatMap(({ metafile }) => Object.keys(metafile.outputs)));
for (const file of globSync('dist/**/*.js')) if (!written.has(file)) rmSync(file); // not cleared first: a running process may load chunks
writeFileSync('dist/THIRD-PARTY-LICENCES', licences(results.map(({ metafile }) => metafile)));
copyFileSync('test/demo/demo.paws', 'dist/demo.paws');
writeFileSync('dist/cli.js', launcher);
chmodSync('dist/cli.js', 0o755);
