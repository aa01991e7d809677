/** Decides what a redirect means. By itself, it does not show that the application has done any work. */

/** `accept`: the redirect is the answer. `refuse`: the request was not carried out, and cannot be repeated. */
type RedirectStep = { readonly follow: string } | 'accept' | 'refuse';

const withoutFinalSlash = ({ pathname }: URL): string => pathname.replace(/\/$/, '');

export function chooseRedirectStep(url: string, method: string, status: number, location: string): RedirectStep {
  const isRead = method === 'GET' || method === 'HEAD';
  // A form that has been stored answers like this, and points to a page that shows the result.
  if (!isRead && (status === 302 || status === 303)) return 'accept';

  const from = new URL(url);
  const to = URL.parse(location, url);
  // The user chose only this server, and the request may carry a token.
  if (to?.origin !== from.origin) return 'refuse';

  const asksToRepeat = status === 307 || status === 308 || withoutFinalSlash(from) === withoutFinalSlash(to);
  if (!isRead && !asksToRepeat) return 'refuse';

  to.username = from.username;
  to.password = from.password;
  return { follow: to.href };
}

/** Whether two URLs differ by more than a final slash, as when a request ends on a login page. */
export const isOtherPage = (a: string, b: string): boolean =>
  withoutFinalSlash(new URL(a)) !== withoutFinalSlash(new URL(b));

/** Leaves out the login and the query, which may hold secrets. */
export function describeRedirect(url: string, status: number, location: string): string {
  const to = URL.parse(location, url);
  const target = to === null ? 'an invalid URL' : `${to.origin}${to.pathname}`;
  return `HTTP ${status} redirects to ${target}; use the final URL, or set the expected status`;
}
