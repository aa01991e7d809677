/** Holds the current trace or rehearsal of a client, and provides its pages and its banner to the rest of the UI. */

import type { ReactNode } from 'react';
import type { StackView } from '../../model/view.ts';
import type { SessionsState } from '../../systems/contract/sessions.ts';
import type { ScreenModel, TraceModel } from '../frame/screen.ts';
import type { UiState } from '../layers.ts';
import { ComparisonPage } from './ComparisonPage.tsx';
import { ConfirmAttachDialog } from './ConfirmAttachDialog.tsx';
import { clientFaults } from './commands.ts';
import { RehearsalPage } from './RehearsalPage.tsx';
import type { RehearsalRun } from './rehearsal-run.ts';
import type { TraceSession } from './session.ts';
import { TraceDetails, TraceList } from './TraceList.tsx';
import { formatStatement } from './text.ts';
import type { TraceLayer } from './types.ts';

const nothingPolled: SessionsState = { rows: [], readFailures: [] };

/** Whether a drill is running or has left faults. The H key then heals those first, instead of detaching the client. */
export const hasFaultToHeal = ({ drills }: ScreenModel): boolean =>
  drills !== null && (drills.journal.length > 0 || (drills.progress?.stage ?? 'done') !== 'done');

export class Attachments implements TraceModel {
  /** The latest trace, even if it has ended. */
  session: TraceSession | null = null;
  /** The latest rehearsal, even if it has ended. */
  rehearsal: RehearsalRun | null = null;
  readonly Dialog = ConfirmAttachDialog;

  get activeSession(): TraceSession | null {
    return this.session?.stage === 'detached' ? null : this.session;
  }

  get activeRehearsal(): RehearsalRun | null {
    return this.rehearsal?.stage === 'ended' ? null : this.rehearsal;
  }

  get attachedClient(): string | null {
    return this.activeRehearsal?.client ?? this.activeSession?.plan.client ?? null;
  }

  renderPage(layer: TraceLayer, isPaused: boolean): ReactNode {
    const { session, rehearsal } = this;
    if (layer.kind === 'trace-row') return <TraceDetails {...layer} />;
    if (layer.kind === 'rehearsal') return rehearsal && <RehearsalPage run={rehearsal} top={layer.top} />;
    if (layer.kind === 'trace') return session && <TraceList layer={layer} session={session} isPaused={isPaused} />;
    if (!session?.experiment) return null;
    return <ComparisonPage experiment={session.experiment} client={session.plan.client} top={layer.top} />;
  }

  describeActiveFault(): string | null {
    const { attachedClient, activeSession } = this;
    if (this.activeRehearsal !== null)
      return `${attachedClient} is being rehearsed; wait for the end, or press H to stop it`;
    const hasFault = activeSession !== null && (activeSession.fault !== null || activeSession.isArmed);
    return hasFault ? `a fault is set for ${attachedClient}; press H to release it first` : null;
  }

  describeBanner(model: ScreenModel): string | null {
    const isShown = model.state.layers.some(({ kind }) => kind === 'trace' || kind === 'rehearsal');
    if (this.rehearsal !== null) return describeRehearsal(this.rehearsal, isShown);
    if (this.activeSession === null) return null;

    const { stage, plan, fault, experiment } = this.activeSession;
    if (stage === 'attaching') return `attaching to ${plan.client} …`;
    if (stage === 'detaching') return `detaching from ${plan.client} …`;

    const parts = [`ATTACHED to ${plan.client}`];
    if (fault !== null) parts.push(`${clientFaults[fault].name.toUpperCase()} HELD, H releases it`);
    else if (experiment?.stage === 'armed')
      parts.push(`CUT ARMED, H cancels it: ${formatStatement(experiment.statement)}`);
    else if (!hasFaultToHeal(model)) parts.push('H detaches');
    if (!isShown) parts.push('i shows the trace');
    return parts.join(' · ');
  }

  /** While a client is traced, replaces the polled statements with the trace's own counts. */
  withExactFigures(polled: SessionsState | null, view: StackView | null, state: UiState): SessionsState | null {
    const { session } = this;
    const isOtherView = state.layers.some((layer) => layer.kind === 'sessions' && layer.view !== 'statements');
    if (session?.stage !== 'attached' || view === null || isOtherView) return polled;
    return session.figures.mergeInto(polled ?? nothingPolled, session.plan.client, view, state.isPaused);
  }
}

function describeRehearsal({ stage, client }: RehearsalRun, isShown: boolean): string | null {
  if (stage === 'ended') return isShown ? null : `the rehearsal of ${client} has ended · i shows it`;
  if (stage === 'stopping') return `stopping the rehearsal of ${client} …`;
  return `ATTACHED to ${client} · REHEARSING, H stops it${isShown ? '' : ' · i shows it'}`;
}
