import { formatCount, missingValue } from '../../base/format.ts';
import type { ClientResult } from '../../model/drills/client.ts';
import { formatDrillDuration, formatDurability, formatPredictedRange } from '../../model/drills/format.ts';
import type { SystemDrillResult } from '../../model/drills/report.ts';
import { listClientFacts } from './client-view.ts';
import { escapeMarkup } from './markup.ts';
import { buildTimeRows, type TimeRow } from './result-view.ts';

/** Renders a system's measured, predicted and target times, its writes by outcome, and the list of lost writes. */
export function renderMetricTables(result: SystemDrillResult): string {
  const { writes, client } = result;
  if (client !== undefined) return renderClientTables(result, client);

  return `<div class="tables">
${renderTimesTable(result)}
${renderWritesTable(result)}
</div>
<dl class="notes">
<dt>Predicted</dt><dd>${escapeMarkup(describePrediction(result))}.</dd>
<dt>Durability</dt><dd>${escapeMarkup(formatDurability(writes.durability))}.</dd>
<dt>Leader</dt><dd>${escapeMarkup(result.leaderBefore ?? 'unknown')} before, ${escapeMarkup(result.leaderAfter ?? 'unknown')} after.</dd>
</dl>
${renderLostWrites(result)}`;
}

function renderClientTables(result: SystemDrillResult, client: ClientResult): string {
  const facts = [
    ...listClientFacts(result, client),
    ['durability', formatDurability(result.writes.durability)] as const,
  ];
  const entries = facts.map(([label, text]) => `<dt>${label}</dt><dd>${escapeMarkup(text)}</dd>`);
  return `<dl class="notes">${entries.join('')}</dl>
<div class="tables">${renderWritesTable(result)}</div>
${renderLostWrites(result)}`;
}

const describePrediction = ({ predicted }: SystemDrillResult): string =>
  predicted.maxMs === 0 ? predicted.why : `${formatPredictedRange(predicted)}: ${predicted.why}`;

function renderTimesTable(result: SystemDrillResult): string {
  const { phases, splitBrain } = buildTimeRows(result);
  const { asPredicted } = result;
  const badge = asPredicted ? ' <small class="good">✓ inside</small>' : ' <small class="bad">✕ outside</small>';

  function renderRow({ name, measured, predicted, target, isBad }: TimeRow): string {
    const title = name.charAt(0).toUpperCase() + name.slice(1);
    const rowBadge = predicted === '' || asPredicted === null ? '' : badge;
    const cells = [
      `<th scope="row">${title}</th>`,
      `<td class="n">${measured}</td>`,
      `<td>${escapeMarkup(predicted)}${rowBadge}</td>`,
      `<td class="n">${target}</td>`,
    ];
    return `<tr class="${isBad ? 'odd' : ''}">${cells.join('')}</tr>`;
  }

  return `<table class="times"><thead><tr><th></th><th class="n">measured</th><th>predicted</th><th class="n">target</th></tr></thead><tbody>
${phases.map(renderRow).join('\n')}
${splitBrain.map(renderRow).join('')}
</tbody></table>`;
}

function renderWritesTable({ writes }: SystemDrillResult): string {
  const old = writes.viaOldPrimary;
  const hasOldPrimary = old.attempted !== 0;

  function renderRow(name: string, total: number, viaOld: number): string {
    const viaOldText = hasOldPrimary ? formatCount(viaOld) : '';
    return `<tr><th scope="row">${name}</th><td class="n">${formatCount(total)}</td><td class="n">${viaOldText}</td></tr>`;
  }

  function renderReadBackRow(name: string, value: number | null, explanation: string, isBad: boolean): string {
    const count = value === null ? missingValue : formatCount(value);
    const cells = `<th scope="row">${name}</th><td class="n">${count}</td><td class="explanation">${explanation}</td>`;
    return `<tr class="${isBad ? 'odd' : ''}">${cells}</tr>`;
  }

  const oldPrimaryTitle = hasOldPrimary ? 'to old primary' : '';
  const lossTitle = `${writes.lost ? '<i class="key lost"></i>' : ''}Data loss (RPO)`;
  const lossExplanation =
    writes.lost === null ? escapeMarkup(writes.lossUnknown?.text ?? 'no final read') : 'acknowledged but missing';
  return `<table class="written"><thead><tr><th></th><th class="n">writes</th><th class="n">${oldPrimaryTitle}</th></tr></thead><tbody>
${renderRow('Attempted', writes.attempted, old.attempted)}
${renderRow('<i class="key acked"></i>Acknowledged', writes.acked, old.acked)}
${renderRow('<i class="key failed"></i>Failed', writes.failed, old.failed)}
${renderRow('<i class="key indeterminate"></i>Indeterminate', writes.indeterminate, old.indeterminate)}
</tbody><tbody class="read">
${renderReadBackRow(lossTitle, writes.lost, lossExplanation, writes.lost !== 0)}
${renderReadBackRow('Unexpected', writes.unexpected, 'stored, although the write failed or was never sent', (writes.unexpected ?? 0) > 0)}
${renderReadBackRow('Recovered', writes.recovered, 'indeterminate but stored', false)}
</tbody></table>`;
}

function renderLostWrites({ lostWrites, writes: { lost } }: SystemDrillResult): string {
  if (lostWrites.length === 0) return '';

  const total = lost ?? lostWrites.length;
  const title =
    total > lostWrites.length ? `Lost writes, the first ${lostWrites.length} of ${formatCount(total)}` : 'Lost writes';
  const writesByMember = Map.groupBy(lostWrites, ({ member }) => member);
  const lists = [...writesByMember].map(([member, writes]) => {
    const items = writes.map(({ id, ackedMs }) => {
      const sign = ackedMs < 0 ? '−' : '+';
      return `<li><code>${escapeMarkup(id)}</code> <span>${sign}${formatDrillDuration(Math.abs(ackedMs))}</span></li>`;
    });
    return `<p>Acknowledged by ${escapeMarkup(member)} (time since the fault):</p><ul>${items.join('')}</ul>`;
  });
  return `<details class="lost" open><summary>${title}</summary>${lists.join('')}</details>`;
}
