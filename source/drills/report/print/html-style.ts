/** The report's CSS. It follows the reader's light or dark preference, and always prints in light colors. */
export const reportStylesheet = `
:root { color-scheme: light dark;
  --paper: #fbfaf8; --card: #ffffff; --ink: #1f2429; --soft: #646c75; --rule: #e4e2dd; --fine: #f1efeb;
  --acked: #2f7f6c; --failed: #c4453c; --indeterminate: #d19a2e; --band: #4f6fd0; --mark: #1f2429;
  --passed: #1f6f5c; --passed-bg: #e3f1ec; --failed-ink: #a8322a; --failed-bg: #fae7e4;
  --unclear: #85600f; --unclear-bg: #f8eed6; --idle: #565e67; --idle-bg: #eceae6; }
@media (prefers-color-scheme: dark) { :root {
  --paper: #14171a; --card: #1b1f23; --ink: #e3e6e8; --soft: #97a0a8; --rule: #2e343a; --fine: #23282d;
  --acked: #4bb096; --failed: #e0675d; --indeterminate: #ddb055; --band: #88a2f5; --mark: #e3e6e8;
  --passed: #79d0b8; --passed-bg: #173730; --failed-ink: #f2988f; --failed-bg: #43211e;
  --unclear: #e6c377; --unclear-bg: #3c3118; --idle: #a9b1b8; --idle-bg: #2a3036; } }
* { box-sizing: border-box; }
html { -webkit-text-size-adjust: 100%; }
body { margin: 0; background: var(--paper); color: var(--ink); font: 15px/1.5 system-ui, -apple-system, "Segoe UI", "Noto Sans", "DejaVu Sans", sans-serif; }
main, footer { max-width: 1040px; margin: 0 auto; padding: 0 32px; }
main { padding-top: 40px; }
footer { padding-top: 8px; padding-bottom: 40px; color: var(--soft); font-size: 12.5px; }
h1, h2, h3, h4 { margin: 0; line-height: 1.25; font-weight: 650; letter-spacing: -0.01em; overflow-wrap: anywhere; }
h1 { font-size: 30px; } h2 { font-size: 22px; } h3 { font-size: 17px; } h4 { font-size: 15px; margin-bottom: 6px; }
h3::first-letter, dt::first-letter { text-transform: uppercase; }
small { font-weight: 400; font-size: 14px; color: var(--soft); letter-spacing: 0; } h3 small { margin-left: 8px; }
p, ul, dl, dd, pre, figure { margin: 0; overflow-wrap: anywhere; }
a { color: inherit; text-underline-offset: 2px; }
ul { padding-left: 20px; }
pre { overflow-x: auto; overflow-wrap: normal; } code, samp { font: 12px/1.5 ui-monospace, "SF Mono", Menlo, Consolas, "DejaVu Sans Mono", monospace; }
:is(header, section) > * + * { margin-top: 16px; }
section { margin: 24px 0; background: var(--card); border: 1px solid var(--rule); border-radius: 10px; padding: 20px 24px; }
header:not(:first-child) { margin-top: 48px; padding-top: 28px; border-top: 1px solid var(--rule); }
header > p { padding: 2px 0 2px 14px; border-left: 3px solid var(--tone); font-size: 16px; max-width: 76ch; }
.passed { --tone: var(--passed); --tint: var(--passed-bg); } .failed { --tone: var(--failed-ink); --tint: var(--failed-bg); }
.inconclusive, .warning { --tone: var(--unclear); --tint: var(--unclear-bg); } .not-run { --tone: var(--idle); --tint: var(--idle-bg); }
td.passed { color: var(--tone); } :is(td, dd):is(.failed, .inconclusive, .warning, .not-run) { color: var(--tone); font-weight: 650; }
.title { display: flex; flex-wrap: wrap; align-items: center; gap: 8px 16px; }
.verdict { padding: 3px 12px; border-radius: 99px; font-size: 14px; font-weight: 650; white-space: nowrap; color: var(--tone); background: var(--tint); }
dl { display: grid; grid-template-columns: 84px 1fr; gap: 4px 16px; font-size: 14px; align-items: baseline; }
dt { color: var(--soft); font-size: 12.5px; } dd { grid-column: 2; }

.chart { --left: 84px; --right: 12px; } .lane { position: relative; isolation: isolate; } .lane + h4 { margin-top: 20px; }
.chart figcaption { margin-top: 8px; color: var(--soft); font-size: 12.5px; text-align: right; }
.row { display: grid; grid-template-columns: var(--left) 1fr; align-items: center; height: 24px; padding-right: var(--right); }
.row > b { font-weight: 400; font-size: 13px; color: var(--soft); }
.plot { position: relative; height: 100%; font-size: 13px; font-variant-numeric: tabular-nums; }
.plot > * { position: absolute; white-space: nowrap; }
.row.writes { height: 96px; margin-bottom: 8px; }
.writes svg { inset: 0; width: 100%; height: 100%; }
.writes path { shape-rendering: crispEdges; }
.line { stroke: var(--soft); stroke-width: 1; vector-effect: non-scaling-stroke; opacity: .5; }
path.lost { fill: var(--mark); } .key.lost { background: var(--mark); }
path.acked { fill: var(--acked); } path.failed { fill: var(--failed); } path.indeterminate { fill: var(--indeterminate); }
.bar { top: 8px; height: 8px; border-radius: 2px; }
.predicted .bar { background: var(--band); opacity: .55; }
.downtime .bar { top: 7px; height: 10px; border: 1.5px solid var(--failed); border-top: 0; border-radius: 0; }
.stem { top: 11.5px; height: 1px; background: var(--mark); opacity: .28; }
.dot { top: 8px; width: 8px; height: 8px; margin-left: -4px; border-radius: 50%; background: var(--mark); }
.writable .dot { background: var(--acked); box-shadow: 0 0 0 3px color-mix(in srgb, var(--acked) 25%, transparent); }
.writable .after, .writable .before { font-weight: 650; }
.after { margin-left: 10px; line-height: 24px; } .before { margin-right: 10px; line-height: 24px; }
.after { padding-left: 3px; } .before { padding: 0 3px; background: var(--card); }
.axis { border-top: 0; height: 22px; }
.axis .plot { border-top: 1px solid var(--rule); color: var(--soft); font-size: 12px; }
.axis span { transform: translateX(-50%); top: 3px; }
.over { position: absolute; top: 0; bottom: 0; left: var(--left); right: var(--right); z-index: -1; }
.over > * { position: absolute; top: 0; bottom: 0; }
.over .band { background: var(--band); opacity: .1; }
.zero { width: 0; border-left: 1px dashed var(--mark); opacity: .55; }

table { border-collapse: collapse; width: 100%; font-variant-numeric: tabular-nums; }
th, td { padding: 4px 14px 4px 0; text-align: left; vertical-align: baseline; font-weight: 400; border-bottom: 1px solid var(--fine); }
th:last-child, td:last-child { padding-right: 0; }
thead th { color: var(--soft); font-size: 12.5px; border-bottom-color: var(--rule); }
.figure { text-align: right; } td.figure { white-space: nowrap; } .figure + :is(.text, .note) { padding-left: 14px; }
.key { display: inline-block; width: 9px; height: 9px; border-radius: 2px; margin: 0 6px 0 16px; }
.key.acked { background: var(--acked); } .key.failed { background: var(--failed); } .key.indeterminate { background: var(--indeterminate); }
.events { font-size: 14px; } .events :is(.figure, .text) { width: 104px; color: var(--soft); } .events .note { overflow-wrap: anywhere; }
.strip { width: 46%; padding-left: 18px; } td.strip { vertical-align: middle; }
.strip .plot { height: 24px; } .strip .dot { opacity: .55; }
.strip .band { background: var(--band); opacity: .16; top: -4px; bottom: -4px; }
.strip .middle { top: 4px; bottom: 4px; width: 2px; margin-left: -1px; background: var(--mark); }
.diagram { font: 13px/1.15 "DejaVu Sans Mono", Menlo, Consolas, monospace; }
.faint { color: var(--soft); } .strong { font-weight: 700; } .good { color: var(--passed); } .bad { color: var(--failed-ink); } .diagram .warning { color: var(--unclear); }

@media (max-width: 760px) {
  main, footer { padding-left: 16px; padding-right: 16px; } main { padding-top: 24px; }
  h1 { font-size: 24px; }
  h3 small { display: block; margin-left: 0; }
  section { padding: 16px; }
  .chart { --left: 74px; }
  .strip { width: 30%; }
  .events :is(.figure, .text) { width: 70px; }
}
@media (max-width: 480px) {
  .strip { display: none; }
  table { font-size: 13px; } th, td { padding-right: 8px; overflow-wrap: anywhere; } td.figure { white-space: normal; }
  .figure + :is(.text, .note) { padding-left: 0; }
}
@media print {
  :root { color-scheme: light; --paper: #fff; --card: #fff; --ink: #111; --soft: #555; --rule: #ccc; --fine: #e8e8e8; --acked: #2f7f6c; --failed: #c4453c; --indeterminate: #d19a2e; --band: #4f6fd0; --mark: #111;
    --passed: #1f6f5c; --passed-bg: #e3f1ec; --failed-ink: #a8322a; --failed-bg: #fae7e4; --unclear: #85600f; --unclear-bg: #f8eed6; --idle: #565e67; --idle-bg: #eceae6; }
  * { print-color-adjust: exact; -webkit-print-color-adjust: exact; }
  body { font-size: 12px; } main, footer { max-width: none; padding: 0; }
  .lane, tr, header, .diagram { break-inside: avoid; } header:not(:first-child) { break-before: page; border: 0; }
}
`;
