/** What was observed of one stack during one inspection. */
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync, gzipSync } from 'node:zlib';
import type { Level } from '../../../source/base/levels.ts';
import type { Evidence } from '../../../source/model/evidence.ts';
import type { Snapshot } from '../../../source/model/snapshot.ts';
import type { ContainerDetails } from '../../../source/platform/container.ts';

export type Recording = {
  /** The verdict that the build given with --against had just afterwards, and the codes of its problems. */
  readonly baseline: { readonly level: Level; readonly codes: readonly string[] };
  /** The result of polling, at the start. */
  readonly snapshot: Snapshot;
  readonly containers: readonly ContainerDetails[];
  /** By container ID. Each line begins with its time. They go on beyond the start. */
  readonly logs: Readonly<Record<string, readonly string[]>>;
  readonly listeners: Readonly<Record<string, readonly number[]>>;
  /** The servers' answers about failing work, by request. */
  readonly readings: Readonly<Record<string, readonly { readonly at: number; readonly value: unknown }[]>>;
  /** The results of the probes that hold a conversation with a server, which a replay cannot repeat. */
  readonly probed: Evidence;
};

const folder = join(import.meta.dirname, '../../fixtures/corpus');
const suffix = '.json.gz';

export const listRecordings = (): readonly string[] => readdirSync(folder).map((file) => file.replace(suffix, ''));
export const loadRecording = (name: string): Recording =>
  JSON.parse(gunzipSync(readFileSync(join(folder, name + suffix))).toString());

/** The findings that a replay takes from the recording, because it cannot make them anew from the entry points and logs. */
export const listGivenFindings = ({ probed }: Recording) =>
  probed.reasons.filter(({ code, text }) => !code.endsWith('.entry-point-failed') && !text.includes('has logged this'));

export function saveRecording(name: string, json: string): void {
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, name + suffix), gzipSync(json, { level: 9 }));
}

export const toRecordingName = (faultTitle: string): string =>
  `fault-${faultTitle.toLowerCase().replaceAll("'", '').replace(/\W+/g, '-').slice(0, 70)}`;
