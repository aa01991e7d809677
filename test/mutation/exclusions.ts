/** Decides what Stryker leaves unmutated. */

type Exclusion = {
  /** A file below `source/`. */
  readonly file: string;
  /** Functions and variables that the file declares. */
  readonly names: readonly string[];
  readonly reason: string;
};

const exclusions: readonly Exclusion[] = [
  {
    file: 'stack/services/state.ts',
    names: ['verb', 'cause'],
    reason: 'They are words of a remark, and change neither its code nor its level.',
  },
  {
    file: 'drills/judge/expectations.ts',
    names: ['describePass', 'describeRecovery', 'describeDataLoss', 'when', 'start', 'firstAfter'],
    reason: 'They word a verdict that is already decided.',
  },
  {
    file: 'drills/judge/limits.ts',
    names: ['metrics', 'formatPercent'],
    reason: 'They name and format the value in the message about an exceeded limit.',
  },
  {
    file: 'drills/judge/rehearsal.ts',
    names: ['listRehearsalNotes', 'listTrialNotes'],
    reason: 'Notes are sentences without a code, and change no verdict.',
  },
  {
    file: 'drills/judge/trial.ts',
    names: ['nameStatement', 'describeTrial'],
    reason: 'They word the outcome of a trial that is already judged.',
  },
];

/** The fields of Babel's nodes that are read here. */
type SyntaxNode = {
  readonly type: string;
  readonly id?: { readonly name?: string } | null;
  readonly value?: unknown;
  readonly quasis?: readonly { readonly value: { readonly raw: string } }[];
  readonly consequent?: SyntaxNode;
  readonly alternate?: SyntaxNode;
};

type SyntaxPath = {
  readonly node: SyntaxNode;
  readonly hub: { readonly file: { readonly opts: { readonly filename: string } } };
};

/** Codes, keys and states have no word beside a space. */
const isProse = (text: string): boolean => /[a-z]{2}[,:;]? | \(?[a-z]{2}/i.test(text);

function isWording(node: SyntaxNode | undefined): boolean {
  if (node?.type === 'StringLiteral') return isProse(String(node.value));
  if (node?.type === 'TemplateLiteral') return (node.quasis ?? []).some(({ value }) => isProse(value.raw));
  return node?.type === 'ConditionalExpression' && isWording(node.consequent) && isWording(node.alternate);
}

/** Returns why this node and its children stay unmutated; undefined if they are mutated. */
export function findExclusionReason({ node, hub }: SyntaxPath): string | undefined {
  const { filename } = hub.file.opts;
  // The masking has no messages: its strings are patterns and masks.
  const hasMessages = !filename.includes('/base/redact/');
  if (hasMessages && isWording(node)) return 'The golden files pin the wording of messages.';

  const name = node.id?.name;
  if (name === undefined) return undefined;
  return exclusions.find(({ file, names }) => filename.endsWith(`/source/${file}`) && names.includes(name))?.reason;
}
