/** Derives a command's cases from the requests that it sent to a healthy engine. */
import type { EngineFault, EngineRequest, FaultyEngine } from '../../helpers/faulty-engine.ts';

/** `kind` begins with the sender. A `stage` ends with a change, or when paws-top lists the containers again. */
export type Place = { readonly kind: string; readonly stage: number };

/** A lasting fault stays until the command ends. Any other ends with its stage, so that the command can go on. */
export type FaultCase = Place & { readonly fault: EngineFault; readonly isLasting: boolean };

const isRead = (kind: string): boolean => /\b(GET|HEAD) /.test(kind);
const listKind = 'paws-top GET /containers/json';

/**
 * Tells apart the requests of which one would always fail first, and hide the others: those of the programs that
 * paws-top starts, and the list and the inspection with which it checks whether an unusual socket leads to this machine.
 */
function nameKind({ kind, line, userAgent }: EngineRequest, isConnecting: boolean): string {
  if (userAgent !== '') return `${userAgent.includes('compose') ? 'compose' : 'docker'} ${kind}`;
  const isCheck = /\/containers\/json\??$/.test(line) || (isConnecting && kind === 'GET /containers/{id}/json');
  return isCheck ? `paws-top ${kind} to connect` : `paws-top ${kind}`;
}

export type RequestLog = {
  readonly faultCase: FaultCase | null;
  readonly places: readonly Place[];
  /** The kinds of which a request has reached the engine. */
  readonly delivered: ReadonlySet<string>;
  /** When the first request failed, by `performance.now()`; null if none has. */
  firstFaultAt(): number | null;
  /** Ends the fault and the recording. */
  stop(): void;
};

/** Records one command's requests, and injects the case's fault when its place comes. */
export function recordRequests(engine: FaultyEngine, faultCase: FaultCase | null): RequestLog {
  const places: Place[] = [];
  const delivered = new Set<string>();
  let stage = 0;
  let isConnecting = false;
  let firstFault: { readonly at: number; readonly stage: number } | null = null;

  const isDue = (request: EngineRequest): boolean => {
    if (nameKind(request, isConnecting) !== faultCase?.kind || stage < faultCase.stage) return false;
    return faultCase.isLasting || firstFault === null || firstFault.stage === stage;
  };
  const injected = faultCase && engine.inject({ fault: faultCase.fault, match: isDue });

  const unwatch = engine.watch((request, fault) => {
    const kind = nameKind(request, isConnecting);
    if (!places.some((place) => place.kind === kind && place.stage === stage)) places.push({ kind, stage });
    if (fault !== null) firstFault ??= { at: performance.now(), stage };
    if (fault === null || fault === 'cut-after' || fault === 'cut-midway') delivered.add(kind);
    if (!isRead(kind) || kind === listKind) stage += 1;
    if (kind.startsWith('paws-top GET /containers/')) isConnecting = kind === `${listKind} to connect`;
  });

  return {
    faultCase,
    places,
    delivered,
    firstFaultAt: () => firstFault?.at ?? null,
    stop() {
      injected?.remove();
      unwatch();
    },
  };
}

const readFaults: readonly EngineFault[] = ['hang', '500', 'cut-midway'];
const changeFaults: readonly EngineFault[] = [...readFaults, 'cut-after'];

/** Compose ends in the same way wherever its request fails, and `/version` stands for all requests of a new connection. */
const isWorthRepeating = (kind: string): boolean => !/^compose |\/(_ping|info)$| to connect$/.test(kind);

/**
 * The first place of each kind gets every lasting fault. Each later place gets a passing one: 500 for a read, and a lost
 * answer for a change. `coveredKinds` are from another scenario of the command, which also covers their common beginning.
 */
export function listCases(places: readonly Place[], coveredKinds: ReadonlySet<string>): readonly FaultCase[] {
  const seen = new Set(coveredKinds);
  const cases: FaultCase[] = [];
  for (const place of places) {
    const { kind } = place;
    if (!seen.has(kind)) {
      seen.add(kind);
      const faults = isRead(kind) ? readFaults : changeFaults;
      cases.push(...faults.map((fault) => ({ ...place, fault, isLasting: true })));
    } else if (cases.length > 0 && isWorthRepeating(kind)) {
      // The start of the same exec gets the passing fault. A lasting one makes the cleanup fail too, and leaves it to `heal`.
      const isLasting = kind.endsWith('/exec');
      cases.push({ ...place, fault: isRead(kind) ? '500' : 'cut-after', isLasting });
    }
  }
  return cases;
}

export const formatCase = ({ kind, stage, fault, isLasting }: FaultCase): string =>
  `${kind}, ${fault} ${isLasting ? 'from' : 'at'} stage ${stage}`;
