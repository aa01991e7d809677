/** What the rules know about a Sentinel beyond its poll. */
import { StackError } from '../../../../base/errors.ts';
import { requireCapability } from '../../../../platform/platform.ts';
import type { MemberFact } from '../../../contract/diagnosis/facts.ts';
import { expensiveCheckIntervalMs } from '../../../contract/diagnosis/inspection.ts';
import type { RuleInput, Subject } from '../../../contract/diagnosis/rule.ts';
import { defineRedisFact, nullIfRefused, readInfo, readSettings } from '../../diagnosis/facts.ts';
import { withRedisReader } from '../../probes/reader.ts';
import type { SentinelMaster } from '../types.ts';

export const sentinelDocs = 'https://redis.io/docs/latest/operate/oss_and_stack/management/sentinel/';

/** Its version, and the path of its configuration file. */
export const sentinelInfo = defineRedisFact(
  { name: 'sentinel.info', describe: (member) => `the version of ${member}`, maxAgeMs: expensiveCheckIntervalMs },
  (reader) => readInfo(reader, 'server'),
);

/** Null before Redis 6.2. */
export const sentinelSettings = defineRedisFact(
  { name: 'sentinel.settings', describe: (member) => `the settings of ${member}`, maxAgeMs: expensiveCheckIntervalMs },
  (reader) => readSettings(reader, ['sentinel', 'config', 'get', '*']).catch(nullIfRefused),
);

type SentinelFile = {
  readonly path: string;
  /** The masters for which it has a password. */
  readonly withPassword: readonly string[];
  /** The commands whose new names it knows, in lower case. */
  readonly renamedCommands: readonly string[];
};

/** No command shows these settings, but a Sentinel saves each change to its file at once. */
export const sentinelFile: MemberFact<SentinelFile> = {
  name: 'sentinel.file',
  describe: (member) => `the configuration file of ${member}`,
  async read({ platform, access, details }) {
    if (details === null) throw new StackError('rejected.setting-unknown', 'it is known only by its address');

    const { config_file: path = '' } = await withRedisReader(access, (reader) => readInfo(reader, 'server'));
    const text = await requireCapability(platform, 'readFile')(details.container.id, path);
    const list = (pattern: RegExp) => [...text.matchAll(pattern)].map(([, word = '']) => word);
    return {
      path,
      withPassword: list(/^\s*sentinel\s+auth-pass\s+"?([^\s"]+)"?\s+\S/gim),
      renamedCommands: list(/^\s*sentinel\s+rename-command\s+\S+\s+"?([^\s"]+)"?\s/gim).map((name) =>
        name.toLowerCase(),
      ),
    };
  },
};

/** What one Sentinel has reported about one master. */
export type View = SentinelMaster & { readonly sentinel: Subject<'sentinel'> };

export const listViews = ({ members }: RuleInput<'sentinel'>): readonly View[] =>
  members.flatMap((sentinel) => sentinel.status?.masters.map((master) => ({ ...master, sentinel })) ?? []);

export const sentinelsOf = (views: readonly View[]): string[] => views.map(({ sentinel }) => sentinel.name);
