import { expect } from 'vitest';
import type { PushNotification } from '../../source/base/events.ts';
import type { FailoverSignal } from '../../source/model/drills/report.ts';

const containing = (values: readonly string[]) =>
  expect.stringMatching(values.map((value) => value.replace(/[^\w\s]/g, '\\$&')).join('.*'));

/** Matches a reason or event that has this code and whose text mentions these values in this order. */
export const matchingCode = (code: string, ...values: readonly string[]): unknown =>
  expect.objectContaining({ code, text: containing(values) });

/** For `toMatchObject`: an error that has this code and whose message mentions these values in this order. */
export const errorWithCode = (code: string, ...values: readonly string[]) => ({ code, message: containing(values) });

/** Returns the timeline event that a watch attached to a signal. */
export const eventOfSignal = (signal: FailoverSignal) => (signal as PushNotification).event;
