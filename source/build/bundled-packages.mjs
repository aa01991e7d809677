/**
 * The packages that the command and the backend application import. prepare.mjs installs only these and esbuild.
 *
 * Their versions are in `devDependencies`. As `dependencies`, npm would download them beside the bundle that contains
 * them, and a global installation from git would fail: npm moves the package's folder while it unpacks them.
 */
export const bundledPackages = [
  '@alcalzone/ansi-tokenize',
  '@grpc/grpc-js',
  'cockatiel',
  'dockerode',
  'etcd3',
  'execa',
  'http-proxy-agent',
  'https-proxy-agent',
  'ink',
  'ioredis',
  'meow',
  'pg',
  'react',
  'socks-proxy-agent',
  'string-width',
  'tar-stream',
  'ws',
  'yaml',
  'zod',
];

/** Returns the folder of the package that contains a path from esbuild's metafile, or null for paws-top's own files. */
export function findPackageFolder(path) {
  return path.match(/^.*node_modules\/(?:@[^/]+\/)?[^/]+/)?.[0] ?? null;
}

/** Throws unless `declared` names exactly the packages that paws-top's own files import, according to esbuild. */
export function checkDeclaredPackages(declared, metafiles) {
  const imported = listImportedPackages(metafiles);
  const missing = imported.filter((name) => !declared.includes(name));
  const unused = declared.filter((name) => !imported.includes(name));
  const changes = [...missing.map((name) => `add ${name}`), ...unused.map((name) => `remove ${name}`)];
  if (changes.length === 0) return;

  const hint = `In source/build/bundled-packages.mjs, ${changes.join(', ')}.`;
  throw new Error(`the list of bundled packages does not match the imports\n${hint}`);
}

function listImportedPackages(metafiles) {
  const files = metafiles.flatMap(({ inputs }) => Object.entries(inputs));
  const ownFiles = files.filter(([path]) => findPackageFolder(path) === null);
  const imports = ownFiles.flatMap(([, file]) => file.imports);
  const folders = imports.map(({ path }) => findPackageFolder(path)).filter((folder) => folder !== null);
  const names = folders.map((folder) => folder.split('node_modules/').at(-1));
  return [...new Set(names)];
}
