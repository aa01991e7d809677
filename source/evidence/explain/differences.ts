/** Names the settings in which a member in trouble differs from its peers. */
import { formatList, sanitizeLine } from '../../base/format.ts';
import { isSecretVariable } from '../../base/redact/variable-secrets.ts';
import { maskKeys } from '../../base/redact/variables.ts';
import type { Fact } from '../../model/evidence.ts';
import type { Source } from './scope.ts';
import type { MemberSettings } from './settings.ts';

export type Difference = Fact & {
  readonly setting: string;
  /** The finding or one of its quotes names the setting. */
  readonly isMentioned: boolean;
};

export type Comparison = {
  readonly member: MemberSettings;
  readonly peers: readonly MemberSettings[];
  /** The finding's text with its quotes. */
  readonly mentions: string;
  readonly redact: (text: string) => string;
};

/** The sources of a member's settings, as described in settings.ts. */
const parts = ['container', 'effective', 'declared', 'file'] as const;
type Part = (typeof parts)[number];

/** These differ by design: they hold a member's identity, role or state, or matter only at its first start. */
const ownSettingPattern =
  /^(?:(?:patroni_|etcd_)?name|replicaof|slaveof|cluster-announce-hostname|primary_\w+|pidfile|logfile|bootstrap\..*|acl .*)$|replication_mode|node_(?:id|name)|myid|epoch|known-|sha256|_sha$|download_url/i;
/** Commands, connection strings and ACL rules may hold a secret in any form, so only one word or a list of limits is shown. */
const plainValuePattern = /^(?:[\w.,:/*+-]{1,80}|(?:[\d. ]|[kmg]i?b|normal|slave|pubsub){1,80})$/i;

/** Lists the settings on which all peers agree, and the member does not. */
export function listDifferences(comparison: Comparison): readonly Difference[] {
  const differences = parts.flatMap((part) => compare(part, comparison));
  const build = compareBuilds(comparison);
  return build === null ? differences : [...differences, build];
}

function compare(part: Part, { member, peers: allPeers, mentions, redact }: Comparison): readonly Difference[] {
  const own = member[part];
  const peers = allPeers.filter((peer) => peer[part] !== null);
  const [first] = peers;
  if (own === null || first === undefined) return [];

  const differences: Difference[] = [];
  for (const setting of Object.keys({ ...own, ...first[part] })) {
    const value = own[setting];
    const peerValue = first[part]?.[setting];
    if ((value ?? '') === (peerValue ?? '') || ownSettingPattern.test(setting)) continue;
    // If both servers report their settings, the value in effect is compared instead of where it was written.
    if (part !== 'effective' && member.effective?.[setting] !== undefined && first.effective !== null) continue;
    if ((value === undefined || peerValue === undefined) && !isAbsenceTelling(part, setting, peers)) continue;

    const agreesWithFirst = (other: MemberSettings): boolean =>
      other[part]?.[setting] === peerValue ||
      withoutIdentity(other[part]?.[setting], other.source) === withoutIdentity(peerValue, first.source);
    if (agreesWithFirst(member) || !peers.every(agreesWithFirst)) continue;

    const peerNames = formatList(
      peers.filter((peer) => peer[part]?.[setting] === peerValue).map(({ source }) => source.name),
    );
    const shown = showValue(setting, value, redact);
    const peerShown = showValue(setting, peerValue, redact);
    const text =
      shown === peerShown
        ? `${redact(setting)} on ${member.source.name} differs from that on ${peerNames}`
        : `${redact(setting)} is ${shown} on ${member.source.name}, but ${peerShown} on ${peerNames}`;
    differences.push({ setting, text: sanitizeLine(text), isMentioned: mentions.split(/[^\w-]+/).includes(setting) });
  }
  return differences;
}

/**
 * Whether it means anything that a setting is missing on one side. A server does not report what its version lacks or
 * our role may not see. A primary and its only standby need different variables by design.
 */
function isAbsenceTelling(part: Part, setting: string, peers: readonly MemberSettings[]): boolean {
  return part !== 'effective' && (peers.length > 1 || !/^(?:PG|POSTGRES|REDIS|VALKEY)/.test(setting));
}

/** Makes `pg1:8008` on pg1 equal to `pg2:8008` on pg2. */
function withoutIdentity(value = '', { name, member, details }: Source): string {
  const names = [name, details?.hostname ?? '', ...(member?.aliases ?? [])].filter((alias) => alias !== '');
  return names.sort((a, b) => b.length - a.length).reduce((rest, alias) => rest.replaceAll(alias, '\0'), value);
}

function showValue(setting: string, value: string | undefined, redact: Comparison['redact']): string {
  if (!value) return 'not set';
  const mayBeSecret =
    setting.split(' ').some(isSecretVariable) || /command|^user /i.test(setting) || mayBeLogin(setting, value);
  return mayBeSecret || !plainValuePattern.test(value) || maskKeys(redact(value)) !== value ? 'set' : value;
}

/** `NAME:PASSWORD` may hide under any setting's name. After a colon, only a port, a path or an image's tag is known to be public. */
function mayBeLogin(setting: string, value: string): boolean {
  if (/user|login/i.test(setting)) return value.includes(':') && !/^\d+:\d+$/.test(value);
  return !/image/i.test(setting) && /\w:(?!\/|\d{1,5}(?:$|[,/]))/.test(value);
}

/** A tag such as `latest` may have moved between the creation of two containers. */
function compareBuilds({ member: { source }, peers }: Comparison): Difference | null {
  const { container, imageId } = source.details ?? {};
  const hasOtherBuild = ({ source: { details } }: MemberSettings) =>
    details?.container.image === container?.image && details?.imageId !== undefined && details.imageId !== imageId;
  if (imageId === undefined || peers.length === 0 || !peers.every(hasOtherBuild)) return null;

  const text = `${source.name} runs another build of ${container?.image} than ${formatList(peers.map((peer) => peer.source.name))}`;
  return { setting: 'the image', text: sanitizeLine(text), isMentioned: false };
}
