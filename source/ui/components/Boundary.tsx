import { Component, type PropsWithChildren, type ReactNode } from 'react';
import { reportInternalError } from '../../base/internal-errors.ts';

type BoundaryProps = PropsWithChildren<{
  /** Completes the word "cannot" in the notice, as in `draw the footer`. */
  readonly task: string;
  readonly fallback: ReactNode;
}>;
type BoundaryState = { readonly hasFailed: boolean };

/** Reports an error in its children, and shows the fallback in their place. Each later frame tries them again. */
export class Boundary extends Component<BoundaryProps, BoundaryState> {
  override state: BoundaryState = { hasFailed: false };

  static getDerivedStateFromError(): BoundaryState {
    return { hasFailed: true };
  }

  override componentDidCatch(error: unknown): void {
    reportInternalError(this.props.task, error);
  }

  override componentDidUpdate(previous: BoundaryProps, before: BoundaryState): void {
    const isNewFrame = previous.children !== this.props.children;
    // Do not retry in the update that has just caught the error, because the same children would fail again.
    if (isNewFrame && before.hasFailed && this.state.hasFailed) this.setState({ hasFailed: false });
  }

  override render(): ReactNode {
    return this.state.hasFailed ? this.props.fallback : this.props.children;
  }
}
