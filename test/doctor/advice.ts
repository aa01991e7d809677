import { onTestFinished } from 'vitest';
import type { FindingCode } from '../../source/model/finding.ts';
import type { Diagnosis, DoctorEntry } from '../../source/systems/contract/diagnosis/check.ts';
import { runCli } from '../helpers/cli.ts';
import { execInService } from '../helpers/drill.ts';
import { eventually, projectArgs, status, waitUntilHealthy } from '../helpers/stack.ts';

const reportTimeoutMs = 45_000;

/** Waits until `status` reports a reason with this code (or one of these) and these values. Returns its level. */
export const waitForReason = (code: FindingCode | readonly FindingCode[], values = /./): Promise<string> =>
  eventually(async () => {
    const { reasons } = (await status()).report.verdict;
    const reason = reasons.find((reason) => [code].flat().includes(reason.code) && values.test(reason.text));
    if (reason === undefined) throw new Error(`expected ${code}, but the reasons are ${JSON.stringify(reasons)}`);
    return reason.level;
  }, reportTimeoutMs);

/** Waits until the doctor reports a matching finding for this check. */
export const waitForFinding = (check: string, text: RegExp): Promise<DoctorEntry> =>
  eventually(async () => {
    const { stdout } = await runCli(['doctor', '--json', ...projectArgs]);
    const { findings, unread } = JSON.parse(stdout) as Diagnosis;
    const found = findings.find((finding) => finding.check === check && text.test(finding.text));
    if (found !== undefined) return found;
    throw new Error(
      `expected ${check}, but the findings are: ${findings.map((finding) => finding.text).join('; ') || 'none'}; unread: ${unread.join('; ')}`,
    );
  }, reportTimeoutMs);

/** Returns the command on the last line of a finding's suggested fix. */
export const fixCommandOf = ({ mend }: DoctorEntry): string => mend.split('\n').at(-1) ?? '';

const clients = {
  psql: 'PGPASSWORD=$PATRONI_SUPERUSER_PASSWORD psql -h 127.0.0.1 -U postgres -v ON_ERROR_STOP=1 -At',
  redis: 'REDISCLI_AUTH=$REDIS_PASSWORD redis-cli',
} as const;

/** Sends input to the database client that the `E` key opens on a member. */
export const runInClient = (client: keyof typeof clients, service: string, line: string): Promise<string> =>
  execInService(service, `${clients[client]} <<'END'\n${line}\nEND`);

/** Runs `undo` after the test, whatever its outcome, and then waits for a healthy stack. */
export const undoAfterTest = (undo: () => Promise<unknown>): void =>
  onTestFinished(async () => {
    await undo();
    await waitUntilHealthy();
  }, 120_000);
