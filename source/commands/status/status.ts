import { StackError } from '../../base/errors.ts';
import { sampleReport, waitForOkReport } from '../../evidence/sample-report.ts';
import { toJsonFinding } from '../../model/finding.ts';
import type { Report } from '../../model/report.ts';
import type { Monitor } from '../../monitor/types.ts';
import { withFixesOfCauses } from '../../stack/causes/groups.ts';
import { formatStatusLine, verdictExitCodes } from './status-line.ts';
import { formatStatusReport, type StatusTextOptions } from './status-text.ts';

export type ReportFormat = StatusTextOptions & { readonly json: boolean; readonly isOneLine?: boolean };

export type FormattedReport = { readonly text: string; readonly exitCode: number };

export type PrintReportOptions = ReportFormat & {
  /** Resolves once the text is flushed. Exiting the process earlier would truncate the output. */
  readonly write: (text: string) => Promise<void>;
};

export type LiveStatusOptions = PrintReportOptions & {
  readonly monitor: Monitor;
  /** How long to wait for an `ok` verdict, in ms. Null means do not wait. */
  readonly waitMs: number | null;
  /** If it is unclear which stack is meant, throws instead of reporting that, so that a person is asked. */
  readonly mayAsk?: boolean;
};

/** Prints one report and returns the exit code of its verdict. */
export async function printLiveStatus({ monitor, waitMs, mayAsk, ...options }: LiveStatusOptions): Promise<number> {
  const sampling = waitMs === null ? sampleReport(monitor) : waitForOkReport(monitor, waitMs);
  const report = await sampling.catch((error: unknown) => {
    // After a bug in paws-top, the monitor publishes a report with the verdict `unknown`. Print that instead of failing.
    const view = monitor.store.get();
    if (view?.snapshot.internalErrors === undefined) throw error;
    return view.report;
  });
  await monitor.stop();
  const { code, error = '' } = report.engine;
  if (mayAsk && code === 'usage.ambiguous-stack') throw new StackError(code, error);
  return printReport(report, options);
}

/** Prints an existing report and returns the exit code of its verdict. */
export async function printReport(report: Report, { write, ...format }: PrintReportOptions): Promise<number> {
  const { text, exitCode } = await formatReport(report, format);
  await write(text);
  return exitCode;
}

export async function formatReport(report: Report, { json, ...options }: ReportFormat): Promise<FormattedReport> {
  const formatText = options.isOneLine ? formatStatusLine : formatStatusReport;
  const text = json ? formatJsonReport(report) : await formatText(report, options);
  return { text: `${text}\n`, exitCode: verdictExitCodes[report.verdict.level] };
}

export function formatJsonReport(report: Report): string {
  const verdict = { ...report.verdict, reasons: withFixesOfCauses(report.verdict.reasons).map(toJsonFinding) };
  return JSON.stringify({ ...report, verdict }, null, 2);
}
