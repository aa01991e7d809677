/** Masks the lines that `logs` prints or archives, and those that the log view shows, copies or saves. */
import { createLineMasker } from '../base/redact/log-redactor.ts';
import { listSecretTexts } from '../base/redact/printed-secrets.ts';
import type { ContainerDetails } from '../platform/container.ts';
import { listContainerSecrets } from '../platform/container-secrets.ts';
import { listProjectWords } from '../platform/project-words.ts';
import type { LogSink } from './types.ts';

export type LogMasker = {
  /** Masks these containers' secrets in every log from now on, also once the containers are gone. */
  addContainers(containers: readonly ContainerDetails[]): void;
  mask(line: string): string;
};

export function createLogMasker(): LogMasker {
  const added = new WeakSet<ContainerDetails>();
  const secrets = new Set<string>();
  const words = new Set<string>();
  let maskLine = createLineMasker([]);

  return {
    addContainers(containers) {
      const count = secrets.size + words.size;
      for (const details of containers.filter((container) => !added.has(container))) {
        added.add(details);
        for (const word of listProjectWords([details])) words.add(word);
        for (const text of listSecretTexts(details.env, listContainerSecrets(details))) secrets.add(text);
      }
      if (secrets.size + words.size > count) maskLine = createLineMasker([...secrets], words);
    },
    mask: (line) => maskLine(line),
  };
}

/** A line without a secret keeps its bytes, even if they are not UTF-8. */
export function maskBytes<Bytes extends Uint8Array>(bytes: Bytes, mask: LogMasker['mask']): Bytes | Buffer {
  const text = (Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)).toString();
  const masked = mask(text);
  return masked === text ? bytes : Buffer.from(masked);
}

export function withMaskedLines(sink: LogSink, { mask }: LogMasker): LogSink {
  return (line) => {
    const { source, kind, at, entry, text, cut } = line;
    sink({ source, kind, at, entry, text: maskBytes(text, mask), cut });
  };
}
