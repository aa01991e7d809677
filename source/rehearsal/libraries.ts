/** Finds out which client libraries an application uses. It reads files, and runs nothing. */
import { createReadStream } from 'node:fs';
import { readdir, readFile, realpath, stat } from 'node:fs/promises';
import { basename, delimiter, dirname, join } from 'node:path';
import { inferRuntime } from '../application/runtime.ts';
import { ignoreError } from '../base/debug.ts';
import type { ClientLibrary } from '../model/drills/client-libraries.ts';
import { systemByName } from '../systems/systems.ts';
import type { Relay } from './relay/relay.ts';

const manifests = [
  'package.json',
  'requirements.txt',
  'pyproject.toml',
  'Pipfile',
  'pom.xml',
  'build.gradle',
  'build.gradle.kts',
  'go.mod',
  'Gemfile',
];
const maxWords = 32;
const maxTextBytes = 262_144;
const maxBinaryBytes = 512 * 2 ** 20;
const chunkBytes = 2 ** 20;
/** An import path may lie across two chunks. */
const overlapBytes = 64;
const executableBits = 0o111;
const sourceFileName = /\.([cm]?[jt]s|py|java|go|r[bu])$/;

type Program = { readonly path: string; readonly size: number };

const orElse = <T>(fallback: T) => ignoreError('look for a client library', fallback);

/**
 * Returns the libraries that the best available source names. The sources, best first, are the scripts in the command,
 * the names with which clients introduced themselves to the server, the dependencies of the installed program, and the
 * manifests in the current folder.
 */
export async function identifyLibraries(
  { system, clientNames }: Pick<Relay, 'system' | 'clientNames'>,
  argv: readonly string[],
): Promise<readonly ClientLibrary[]> {
  const { libraries = [] } = (await systemByName(system)?.clients?.()) ?? {};
  const programs = await findPrograms(argv);
  const importPaths = libraries.flatMap(({ importPath }) => importPath ?? []);
  const sources = [
    () => programs.map(({ path }) => readText(path)),
    () => [...clientNames],
    () => programs.map((program) => readDependencies(program, importPaths).catch(orElse(''))),
    () => manifests.map(readText),
  ];

  const textsBySource = await Promise.all(sources.map((read) => Promise.all(read())));
  const allTexts = [...argv, ...textsBySource.flat()];
  for (const texts of textsBySource) {
    const found = libraries.filter(({ sign }) => texts.some((text) => sign.test(text)));
    // A library is left out if it is used with a framework for which its advice is untested, like redis-py with Celery.
    if (found.length > 0) return found.filter(({ untestedWith }) => !allTexts.some((text) => untestedWith?.test(text)));
  }
  return [];
}

/**
 * Finds the files that the command's words name. Any word may be the program, as after `env`, `npx` or `sh -c`. An
 * interpreter such as `node` is left out, because it says nothing about the libraries.
 */
async function findPrograms(argv: readonly string[]): Promise<Program[]> {
  const words = [...new Set(argv.flatMap((argument) => [argument, ...argument.split(/[\s;&]+/)]))];
  const names = words.filter((word) => inferRuntime([basename(word)]) === 'unknown').slice(0, maxWords);
  const programs = await Promise.all(names.map(findProgram));
  return programs.filter((program) => program !== null);
}

async function findProgram(name: string): Promise<Program | null> {
  const folders = name.includes('/') ? [] : ['node_modules/.bin', ...(process.env.PATH ?? '').split(delimiter)];
  for (const path of [name, ...folders.map((folder) => join(folder, name))]) {
    // Most words are no files. The error is not logged, because a word may be a secret.
    const file = await stat(path).catch(() => null);
    const isProgram = file?.isFile() && ((file.mode & executableBits) !== 0 || sourceFileName.test(name));
    if (file && isProgram) return { path: await realpath(path).catch(orElse(path)), size: file.size };
  }
  return null;
}

async function readText(path: string): Promise<string> {
  const file = await stat(path).catch(orElse(null));
  if (!file?.isFile() || file.size > maxTextBytes) return '';
  const text = await readFile(path, 'utf8').catch(orElse(''));
  return text.includes('\0') ? '' : text;
}

/** Returns a text that names the dependencies of an npm package, a Go binary or a Python command. */
async function readDependencies({ path, size }: Program, importPaths: readonly string[]): Promise<string> {
  const npmPackage = /^.*\/node_modules\/(@[^/]+\/)?[^/]+/.exec(path)?.[0];
  if (npmPackage !== undefined) return readText(join(npmPackage, 'package.json'));
  return size > maxTextBytes ? findImportPaths(path, importPaths) : readPythonRequirements(path);
}

/** Even a stripped Go program has its packages' import paths, for stack traces. */
async function findImportPaths(path: string, importPaths: readonly string[]): Promise<string> {
  if (importPaths.length === 0) return '';
  const found = new Set<string>();
  let bytes = Buffer.alloc(0);
  for await (const chunk of createReadStream(path, { end: maxBinaryBytes, highWaterMark: chunkBytes })) {
    bytes = Buffer.concat([bytes.subarray(-overlapBytes), chunk]);
    for (const importPath of importPaths) if (bytes.includes(importPath)) found.add(importPath);
    if (found.size === importPaths.length) break;
  }
  return [...found].join('\n');
}

/** An installed command, PREFIX/bin/NAME, imports its package, whose metadata lists what it requires. */
async function readPythonRequirements(script: string): Promise<string> {
  const name = /^from (\w+)[\w.]* import /m.exec(await readText(script))?.[1]?.toLowerCase();
  if (name === undefined) return '';

  const lib = join(dirname(script), '../lib');
  for (const version of (await readdir(lib)).filter((entry) => entry.startsWith('python'))) {
    for (const folder of [join(lib, version, 'site-packages'), join(lib, version, 'dist-packages')]) {
      const entries = await readdir(folder).catch(orElse([]));
      const info = entries.find((entry) => entry.toLowerCase().startsWith(`${name}-`) && entry.endsWith('.dist-info'));
      if (info === undefined) continue;
      const metadata = await readText(join(folder, info, 'METADATA'));
      // A requirement that is marked as an `extra` is optional, and is left out.
      return metadata.match(/(?<=^Requires-Dist: )(?!.*\bextra\b).*/gm)?.join('\n') ?? '';
    }
  }
  return '';
}
