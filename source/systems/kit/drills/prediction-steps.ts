import type { System } from '../../../base/topology.ts';
import type { Drill, Facts, Fault, Prediction, Seen } from './types.ts';

/** One thing that has to happen before writes are back. Steps follow each other, so their times add up. ms */
export type Step = { readonly minMs: number; readonly maxMs: number; readonly text: string; readonly isHealing?: true };

export const step = (minMs: number, maxMs: number, text: string): Step => ({ minMs, maxMs, text });

/** Until a client has found the new primary, and for a busy machine. ms */
const clientMs = 1000;

/** Adds the steps up. Beyond the formula's bound the client is given a second, and never more than half as much again. */
export function predictionOf(steps: readonly Step[]): Prediction {
  const sum = (of: (one: Step) => number) => Math.round(steps.reduce((total, one) => total + of(one), 0));
  const boundMs = sum((one) => one.maxMs);
  return {
    minMs: sum((one) => one.minMs),
    maxMs: Math.floor(Math.min(boundMs * 1.5, boundMs + clientMs)),
    boundMs,
    why: steps
      .map((one) => one.text)
      .filter((text) => text !== '')
      .join('; '),
    ...(steps.some(({ isHealing }) => isHealing) ? { untilHealed: true } : {}),
  };
}

/** Writes go on. */
export const goesOn = (why: string): Prediction => ({ minMs: 0, maxMs: 0, boundMs: 0, why });

/** `18–20 s`, `0.5 s`, `20 s`: seconds with at most one decimal. */
export function seconds(minMs: number, maxMs: number = minMs): string {
  const [from, to] = [minMs, maxMs].map((ms) => String(Math.round(ms / 100) / 10));
  return from === to ? `${from} s` : `${from}–${to} s`;
}

/** What is broken at whom, one entry for each member. */
export type Broken = {
  readonly fault: Fault;
  readonly name: string;
  readonly system: System;
};

/** What a prediction is made of. */
export type Question = {
  readonly broken: readonly Broken[];
  readonly hold: Drill['hold'];
  readonly seen: Seen;
  readonly facts: Facts;
};

/** How long it is held, and how long it takes to be mended. ms */
export function mending({ hold, broken }: Question): Step {
  const held = typeof hold === 'object' ? hold.ms : 0;
  const slow = broken.some(({ fault }) => fault.kind === 'kill' || fault.kind === 'stop');
  const text = held === 0 ? 'until it is mended' : `it is left so for ${seconds(held)}`;
  const healing = slow
    ? step(held, held + 5000, `${text} and started again within 5 s`)
    : step(held, held + 1500, `${text} and mended within 1.5 s`);
  return { ...healing, isHealing: true };
}
