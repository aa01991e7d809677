/** Asks an application for one id, and decides what the answer means. */
import { type AppRead, fillRequest, insertId } from '../base/app.ts';
import { isUnknownRecord } from '../base/fields.ts';
import { type AppResponse, sendAppRequest } from './app.ts';

/** How an answer says whether an id is stored. Only a `number` and a `list` count its copies. */
type AnswerForm = 'not-found' | 'text' | 'empty' | 'number' | 'list' | 'other';
export type ReadAnswer = { readonly form: AnswerForm; readonly copies: number };
export type FailedRead = { readonly why: string };
/** If `isCounted` is false, `copies` is only 0 or 1 for missing or stored, and duplicates cannot be seen. */
export type Reading = { readonly copies: number; readonly isCounted: boolean };

const readTimeoutMs = 5_000;
const isNotFound = (status: number | null): boolean => status === 404 || status === 410;

export async function readFromApp(read: AppRead, id: string): Promise<ReadAnswer | FailedRead> {
  const isAnswer = (status: number): boolean => status < 300 || isNotFound(status);
  const response = await sendAppRequest(fillRequest(read.request, id), readTimeoutMs, isAnswer);
  if ('failure' in response) return { why: response.failure.text };
  // A login page, for example, says nothing about the id.
  if (response.isFromOtherPage) return { why: 'it redirects to another page' };
  return classifyResponse(response, read, id);
}

function classifyResponse({ status, body }: AppResponse, read: AppRead, id: string): ReadAnswer | FailedRead {
  if (isNotFound(status)) return { form: 'not-found', copies: 0 };
  if (read.text !== undefined) return { form: 'text', copies: body.includes(insertId(read.text, id)) ? 1 : 0 };

  const countPath = read.count?.split('.') ?? [];
  let value = parseBody(body);
  for (const name of countPath) value = selectField(value, name);
  if (Array.isArray(value)) return { form: 'list', copies: value.length };

  // PostgreSQL's count(*) is a bigint, which many drivers return as text.
  const isScalar = typeof value === 'number' || typeof value === 'string';
  if (isScalar && /^\d+$/.test(String(value))) return { form: 'number', copies: Number(value) };
  if (read.count !== undefined) return { why: `the response has no number or list at "${read.count}"` };

  const isEmpty = value === '' || value === null || value === false;
  return isEmpty ? { form: 'empty', copies: 0 } : { form: 'other', copies: 1 };
}

function parseBody(body: string): unknown {
  try {
    return JSON.parse(body);
  } catch (error) {
    if (error instanceof SyntaxError) return body.trim();
    throw error;
  }
}

function selectField(value: unknown, name: string): unknown {
  if (Array.isArray(value)) return value[Number(name)];
  return isUnknownRecord(value) ? value[name] : undefined;
}

const unexpectedAnswer: FailedRead = { why: 'the answer has another form than before the fault' };

/**
 * Compares an answer with `absent`, the answer for an id that was never written. Only an answer of the same form means
 * that a write is missing: a proxy may say 404 while the application is down.
 */
export function interpretAnswer(
  answer: ReadAnswer | FailedRead,
  absent: ReadAnswer,
  read: AppRead,
): Reading | FailedRead {
  if ('why' in answer) return answer;
  const { form, copies } = answer;
  if (form === absent.form) return { copies, isCounted: form === 'number' || form === 'list' };
  // An application that answers 0 or [] for a missing id must answer in the same form for a stored one.
  if (absent.form === 'number' || absent.form === 'list') return unexpectedAnswer;

  // Otherwise the forms may differ, as with HTTP 404 for a missing id and a list of rows for a stored one.
  if (copies > 0 && (form === 'list' || read.count !== undefined)) return { copies, isCounted: true };

  // If a missing id gets HTTP 404, an empty body means "stored". A number is then a value, such as a key, and not a count.
  const isToldByStatus = absent.form === 'not-found' && form === 'empty';
  return copies > 0 || isToldByStatus ? { copies: 1, isCounted: false } : unexpectedAnswer;
}
