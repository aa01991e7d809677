import { startDaemon } from '../../base/process/supervise.ts';
import type { ContainerRow } from '../../model/report.ts';
import type { FeatureContext } from '../feature.ts';
import { isOverSsh, setClipboard } from '../logs/log-clipboard.ts';
import { drawPorts } from '../overview/service-cells.ts';

type Context = Pick<FeatureContext, 'env' | 'write' | 'dependencies'>;

/** Opens the first link of a service's row, or copies it if the user's browser is elsewhere. Returns a message. */
export async function browseService(
  row: ContainerRow | undefined,
  { env, write, dependencies }: Context,
): Promise<string> {
  if (row === undefined) return 'select a service to open it in the browser';
  const name = row.service ?? row.name;
  if (row.state !== 'running') return `${name} is not running; start it first`;
  const url = drawPorts(row, dependencies.services?.findHost(row.id) ?? null).find(({ link }) => link)?.link;
  if (url === undefined) return `${name} publishes no port that a browser on this machine can open`;

  if (!isOverSsh(env) && (await startBrowser(url, env))) return `sent ${url} to the browser`;
  await setClipboard(url, env, write);
  if (!isOverSsh(env)) return `copied ${url} to the clipboard, because no browser could be started`;
  const { hostname, port, protocol } = new URL(url);
  const portNumber = port || (protocol === 'https:' ? 443 : 80);
  const hint = hostname === 'localhost' ? `; forward it with ssh -L ${portNumber}:localhost:${portNumber}` : '';
  return `copied ${url} to the clipboard${hint}`;
}

function chooseOpener(env: Context['env']): string | null {
  if (process.platform === 'darwin') return 'open';
  if (env.WSL_DISTRO_NAME) return 'wslview';
  // Without a display, xdg-open starts a text browser, which would need the terminal.
  return env.DISPLAY || env.WAYLAND_DISPLAY ? 'xdg-open' : null;
}

/** xdg-open may run for as long as the browser does, so an opener that has not failed within 1 s counts as started. */
async function startBrowser(url: string, env: Context['env']): Promise<boolean> {
  const opener = chooseOpener(env);
  if (opener === null) return false;
  return new Promise((resolve) => {
    const child = startDaemon([opener, url], { env: { ...env }, stdio: 'ignore' });
    child.on('error', () => resolve(false));
    child.on('exit', (code) => resolve(code === 0));
    setTimeout(resolve, 1_000, true).unref();
  });
}
