/**
 * The side effects of the keys that trace a client or run a rehearsal. Both *attach* to the client, which routes its
 * connections through the relay. A *cut* closes the client's connection at the next run of a chosen statement.
 */
import { StackError, toProblem } from '../../base/errors.ts';
import { enableOptimizingCompiler } from '../../base/low-memory.ts';
import type { AttachRequest, KeyIntent } from '../../keys/types.ts';
import type { CutKind } from '../../model/drills/rehearsal.ts';
import type { AttachController, AttachPlan, LiveStatement } from '../../rehearsal/attach/types.ts';
import { actionBusyReason } from '../actions/state-actions.ts';
import { withStatusMessage } from '../connections/state-connections.ts';
import { selectedTarget } from '../detail/targets.ts';
import { drillBusyReason } from '../drills/state-drills.ts';
import type { FeatureContext, FeatureEffects } from '../feature.ts';
import { closeTopLayer, type Layer, selectTraceRow, toggleLayer, type UiState } from '../layers.ts';
import { fitToClipboard, setClipboard } from '../logs/log-clipboard.ts';
import { isApplication, isLinkedClient, listApplications } from './commands.ts';
import { buildCutMenu } from './cut-menu.ts';
import { toQueryRow } from './figures.ts';
import { Attachments, hasFaultToHeal } from './model.tsx';
import { RehearsalRun } from './rehearsal-run.ts';
import { TraceSession } from './session.ts';
import { formatFullText } from './text.ts';
import type { AttachDialog, TraceDetailLayer, TraceRow } from './types.ts';

const listLayer: Layer = { kind: 'trace', selected: null, filter: '' };
const rehearsalLayer: Layer = { kind: 'rehearsal', top: 0 };
const comparisonLayer: Layer = { kind: 'trace-cut', top: 0 };

const hasLayer = ({ layers }: UiState, kind: Layer['kind']): boolean => layers.some((layer) => layer.kind === kind);

export class TraceEffects implements FeatureEffects {
  readonly #context: FeatureContext;
  readonly #controller: AttachController;
  readonly #attachments = new Attachments();

  constructor(context: FeatureContext, controller: AttachController) {
    this.#context = context;
    this.#controller = controller;
    context.loaded.current = { ...context.loaded.current, trace: this.#attachments };
    context.exitTasks?.add(() => this.#detach());
  }

  perform(intent: KeyIntent): boolean {
    switch (intent.ui) {
      case 'trace':
        if (intent.request === undefined) this.#toggleOrOfferTrace();
        else this.#askToAttach(intent.request);
        return true;
      case 'trace-open':
      case 'trace-explain':
        this.#openDetails({ loadsPlan: intent.ui === 'trace-explain' });
        return true;
      case 'trace-copy':
        this.#runInBackground(this.#copy());
        return true;
      case 'trace-menu':
        this.#openMenu();
        return true;
      case 'trace-cut':
        this.#armCut(intent.kind, intent.statement);
        return true;
      case 'trace-comparison':
        this.#open(comparisonLayer);
        return true;
      case 'trace-detach':
        this.#runInBackground(this.#detach());
        return true;
      case 'heal':
        return this.#heal();
      case 'accept':
        return this.#confirm();
      case 'console':
        // Release the client's fault, because a console would hide the banner that warns of it.
        if (this.#attachments.session?.fault) this.#runInBackground(this.#attachments.session.setFault(null));
        return false;
      default:
        return false;
    }
  }

  /**
   * Tells the buffer of traced statements whether their list is paused or has a selected row, so that its rows stay in
   * place. Also forgets an ended rehearsal once its page is closed.
   */
  adjust(before: UiState, after: UiState): UiState {
    const list = after.layers.find((layer) => layer.kind === 'trace');
    const unpausedMode = list?.selected == null ? 'following' : 'browsing';
    this.#attachments.session?.buffer.setMode(after.isPaused ? 'paused' : unpausedMode);
    const hasListComeToTop = after.layers.at(-1) === list && before.layers.at(-1)?.kind !== 'trace';
    if (hasListComeToTop) this.#attachments.session?.buffer.refreshRows();

    const isRehearsalClosed = hasLayer(before, 'rehearsal') && !hasLayer(after, 'rehearsal');
    if (isRehearsalClosed && this.#attachments.activeRehearsal === null) this.#attachments.rehearsal = null;
    return after;
  }

  /** Shows or hides the current trace or rehearsal. If there is none, offers to start a trace. */
  #toggleOrOfferTrace(): void {
    const { state, setState } = this.#context;
    const { rehearsal, activeSession } = this.#attachments;
    const layer = rehearsal === null ? listLayer : rehearsalLayer;
    if (rehearsal !== null || activeSession !== null) {
      this.#showOnly(state().layers.at(-1)?.kind === layer.kind ? [] : [layer]);
      return;
    }

    const client = this.#chooseClient();
    if (client !== undefined) this.#askToAttach({ client, purpose: 'trace' });
    else setState(withStatusMessage(state(), 'to trace an application, select its container and press i'));
  }

  /** Returns the client of an ended trace that is still open, else the selected application, else the only one. */
  #chooseClient(): string | undefined {
    const { state, layout } = this.#context;
    const view = this.#context.view();
    if (view === null || hasLayer(state(), 'trace')) return this.#attachments.session?.plan.client;

    const target = selectedTarget(state(), layout(), view);
    if (target !== null && isApplication(target)) return target.name;
    const applications = listApplications(view);
    const clients = applications.length > 1 ? applications.filter((name) => isLinkedClient(name, view)) : applications;
    return clients.length === 1 ? clients[0] : undefined;
  }

  /** Opens the confirmation dialog and loads its plan, or shows the trace if it already runs as requested. */
  #askToAttach(request: AttachRequest): void {
    const { state, setState } = this.#context;
    if (this.#findSessionFor(request) !== null && request.fault === undefined) {
      this.#showOnly([listLayer]);
      return;
    }

    const update = (change: Partial<AttachDialog>): void => {
      const layers = state().layers.map((layer) =>
        layer.kind === 'attach' && layer.request === request ? { ...layer, ...change } : layer,
      );
      setState({ ...state(), layers });
    };
    this.#open({ kind: 'attach', request, plan: null, refusal: null, top: 0 });
    this.#plan(request).then(
      (plan) => update({ plan }),
      (error: unknown) => update({ refusal: toProblem(error).message }),
    );
  }

  /** Returns the running trace if it can serve the request, so that there is no need to attach again. */
  #findSessionFor({ client, purpose }: AttachRequest): TraceSession | null {
    const { activeSession, activeRehearsal } = this.#attachments;
    if (purpose !== 'trace' || activeRehearsal !== null) return null;
    return activeSession?.plan.client === client ? activeSession : null;
  }

  /** @throws StackError */
  async #plan(request: AttachRequest): Promise<AttachPlan> {
    const session = this.#findSessionFor(request);
    if (session !== null) return { ...session.plan, effects: [] };

    const refusal = this.#findBusyReason(request);
    if (refusal !== null) throw new StackError('precondition', refusal);
    if (request.purpose === 'rehearsal' && !(await this.#controller.canRehearse()))
      throw new StackError(
        'precondition',
        'a rehearsal needs a request that writes; set app.write in the project file (see `paws-top help rehearsing`)',
      );
    return this.#controller.plan(request.client, request.purpose);
  }

  #findBusyReason({ client }: AttachRequest): string | null {
    const { drills, actions } = this.#context.dependencies;
    const { attachedClient, activeRehearsal } = this.#attachments;
    if (activeRehearsal !== null)
      return `${attachedClient} is being rehearsed; wait for the end, or press H to stop it`;
    if (attachedClient !== null && attachedClient !== client)
      return `${attachedClient} is being traced; press H to detach first`;
    return drillBusyReason(drills) ?? actionBusyReason(actions);
  }

  /** Starts what the attach dialog offers. Returns false if that dialog is not on top or not ready. */
  #confirm(): boolean {
    const { state, setState, redraw } = this.#context;
    const topLayer = state().layers.at(-1);
    if (topLayer?.kind !== 'attach' || topLayer.plan === null) return false;

    const { request, plan } = topLayer;
    setState(closeTopLayer(state()));
    if (request.purpose === 'rehearsal') {
      const detached = this.#attachments.session?.detach();
      this.#attachments.rehearsal = new RehearsalRun(plan, {
        controller: this.#controller,
        detached,
        onChange: redraw,
      });
      this.#showOnly([rehearsalLayer]);
      return true;
    }

    const session = this.#findSessionFor(request) ?? this.#startSession(plan);
    if (request.fault !== undefined) this.#runInBackground(session.setFault(request.fault));
    this.#showOnly([listLayer]);
    return true;
  }

  #startSession(plan: AttachPlan): TraceSession {
    const { clock, pacer, state, redraw } = this.#context;
    const showStatements = (): void => {
      this.#attachments.session?.buffer.refreshRows();
      redraw();
    };
    // paws-top starts without V8's optimizing compiler, but a trace may process thousands of statements per frame.
    enableOptimizingCompiler();
    this.#attachments.rehearsal = null;
    this.#attachments.session = new TraceSession(plan, this.#controller, clock, {
      onChange: redraw,
      onStatements() {
        const kind = state().layers.at(-1)?.kind;
        if (kind === 'trace' || kind === 'trace-cut') pacer.scheduleFrame(showStatements);
      },
      onFailure: (message) => this.#showMessage(message, { isError: true }),
    });
    return this.#attachments.session;
  }

  /** Undoes one thing per key press: the rehearsal, fault, cut or trace. False leaves the key to the drills. */
  #heal(): boolean {
    const { activeSession: session, activeRehearsal } = this.#attachments;
    if (activeRehearsal !== null) this.#runInBackground(activeRehearsal.stop());
    else if (session?.fault) this.#runInBackground(session.setFault(null));
    else if (session?.isArmed) this.#runInBackground(session.disarm());
    else if (session !== null && !hasFaultToHeal(this.#context.model())) this.#runInBackground(session.detach());
    else return false;
    return true;
  }

  #detach(): Promise<void> | null {
    return this.#attachments.activeRehearsal?.stop() ?? this.#attachments.activeSession?.detach() ?? null;
  }

  /** Returns the row that a key acts on, and keeps it selected while new ones arrive. */
  #pinRow(): TraceRow | undefined {
    const { state, setState, layout } = this.#context;
    const topLayer = state().layers.at(-1);
    if (topLayer?.kind === 'trace-row') return topLayer.row;

    const shown = layout();
    if (topLayer?.kind !== 'trace' || shown.trace === undefined) return undefined;
    setState(selectTraceRow(state(), topLayer, shown.trace.selectedIndex, shown));
    return shown.trace.rows[shown.trace.selectedIndex];
  }

  #openMenu(): void {
    const { session } = this.#attachments;
    if (session !== null) this.#open(buildCutMenu(session, this.#pinRow()?.latest));
  }

  #armCut(kind: CutKind, statement: LiveStatement): void {
    const session = this.#attachments.activeSession;
    if (session === null) return;
    this.#runInBackground(session.armCut(kind, statement));
    this.#open(comparisonLayer);
  }

  #openDetails({ loadsPlan }: { readonly loadsPlan: boolean }): void {
    const { state, setState, dependencies } = this.#context;
    const row = this.#pinRow();
    const view = this.#context.view();
    if (row === undefined || view === null) return;

    const details: TraceDetailLayer = {
      kind: 'trace-row',
      row,
      text: formatFullText(row.latest),
      plan: loadsPlan ? 'loading …' : '',
      top: 0,
    };
    setState({ ...state(), layers: [...state().layers.filter(({ kind }) => kind !== 'trace-row'), details] });
    if (!loadsPlan) return;

    void dependencies.sessions
      ?.explain(toQueryRow(row.latest, view))
      .catch((error: unknown) => `not available: ${toProblem(error).message}`)
      .then((plan) => {
        const layers = state().layers.map((layer) =>
          layer.kind === 'trace-row' && layer.row === row ? { ...layer, plan } : layer,
        );
        setState({ ...state(), layers });
      });
  }

  async #copy(): Promise<void> {
    const row = this.#pinRow();
    if (row === undefined) return;
    await setClipboard(fitToClipboard([formatFullText(row.latest)]).text, this.#context.env, this.#context.write);
    this.#showMessage('copied the statement to the clipboard', { isError: false });
  }

  /** Redraws when background work starts and ends, and shows its error if it fails. */
  #runInBackground(work: Promise<void> | null): void {
    this.#context.redraw();
    work?.then(this.#context.redraw, (error) => this.#showMessage(toProblem(error).message, { isError: true }));
  }

  #open(layer: Layer): void {
    this.#context.setState(toggleLayer(this.#context.state(), layer));
  }

  #showOnly(layers: readonly Layer[]): void {
    this.#context.setState({ ...this.#context.state(), layers, typing: false, isPaused: false });
  }

  #showMessage(text: string, { isError }: { readonly isError: boolean }): void {
    this.#context.setState(withStatusMessage(this.#context.state(), text, isError));
  }
}
