import type { LogPipeline } from '../../../source/logs/types.ts';
import { createTheme } from '../../../source/text/theme.ts';
import { initialUiState } from '../../../source/ui/layers.ts';
import { createLogsModel } from '../../../source/ui/logs/LogView.tsx';
import type { LogDisplayOptions, LogLayer } from '../../../source/ui/logs/log-types.ts';
import { findLogLayer, openLogLayer } from '../../../source/ui/logs/state-logs.ts';
import { layerViews } from '../../../source/ui/OpenLayer.tsx';
import { now } from '../../helpers/snapshots.ts';
import { drawScreen } from './draw-screen.tsx';
import { viewOf } from './screen.ts';

const layer = findLogLayer(openLogLayer(initialUiState, null, null)) as LogLayer;

/** Renders one frame of the log view without a terminal. */
export function renderLogFrame(
  logs: LogPipeline,
  changes: Partial<LogLayer> = {},
  displayOptions: Partial<LogDisplayOptions> = {},
  size: readonly [number, number] = [80, 24],
) {
  const [columns, rows] = size;
  if (changes.filter !== undefined) logs.finder.search(changes.filter);
  return drawScreen({
    view: viewOf(),
    state: {
      ...initialUiState,
      logs: true,
      logDisplay: { ...initialUiState.logDisplay, ...displayOptions },
      layers: [{ ...layer, ...changes }],
    },
    columns,
    rows,
    now,
    refreshing: false,
    readOnly: false,
    theme: createTheme({ LANG: 'C.UTF-8', NO_COLOR: '1' }),
    drills: null,
    layerViews,
    logs: createLogsModel(logs),
    actions: null,
    connections: null,
    doctor: null,
    isExitPending: false,
  });
}
export const renderLogText = (...options: Parameters<typeof renderLogFrame>): string =>
  renderLogFrame(...options)
    .lines.join('\n')
    .replaceAll(/\x1b\[[\d;]*m/g, '');
