/** The entry point of the thread that runs a drill's ledgers. ledger-thread.ts starts it. */
import { type MessagePort, parentPort, workerData } from 'node:worker_threads';
import { toProblem } from '../../base/errors.ts';
import { linkThread } from '../../base/threads.ts';
import type { Ledger } from '../../model/drills/ledger.ts';
import { localLedgerOpener } from '../ledgers.ts';
import { watchOwnStalls } from '../own-stalls.ts';
import type { LedgerAnswer, LedgerCall, LedgerRequest, LedgerTraits, LedgerUpdate } from './messages.ts';

const ledgers = new Map<number, Ledger>();
const send = (message: LedgerAnswer | LedgerUpdate): void => parentPort?.postMessage(message);

function sendAttempts(number: number, ledger: Ledger, from: number, endedIndex: number | null): void {
  send({ ledger: number, from, attempts: ledger.attempts().slice(from), counts: ledger.counts(), endedIndex });
}

function addLedger(number: number, ledger: Ledger): LedgerTraits {
  ledgers.set(number, ledger);
  let sentCount = 0;
  ledger.onEnd((attempt) => {
    const index = ledger.attempts().lastIndexOf(attempt);
    sendAttempts(number, ledger, Math.min(index, sentCount), index);
    sentCount = ledger.attempts().length;
  });
  const { system, isMultiWriter, database } = ledger;
  return { system, isMultiWriter, ...(database !== undefined && { database }) };
}

async function answer({ ledger: number, method, args }: LedgerCall): Promise<unknown> {
  if (method === 'openLedger' || method === 'openIndirectLedger')
    return addLedger(number, await Reflect.apply(localLedgerOpener[method], undefined, args));

  const ledger = ledgers.get(number);
  if (ledger?.[method] === undefined) throw new Error(`ledger ${number} has no method ${method}`);
  const value: unknown = await Reflect.apply(ledger[method], ledger, args);
  // An attempt may still change after its end: a rejected login counts as a failed write once the password works again.
  if (method === 'stop') sendAttempts(number, ledger, 0, null);
  return value;
}

linkThread(workerData as MessagePort);
watchOwnStalls();
parentPort?.on('message', ({ id, ...call }: LedgerRequest) =>
  answer(call).then(
    (value) => send({ id, value }),
    (error: unknown) => send({ id, problem: toProblem(error) }),
  ),
);
