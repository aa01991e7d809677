/** Errors of the set-up that a web server answers with 4xx, as if the request were at fault. */

export type Refusal = { readonly pattern: RegExp; readonly cause: string; readonly fix: string };

const refusals: readonly Refusal[] = [
  {
    // Django's ALLOWED_HOSTS, and Rails's config.hosts.
    pattern: /Invalid HTTP_HOST header|\bBlocked hosts?: /,
    cause: 'it does not allow the host name in them',
    fix: 'Add that name to its allowed hosts. If a proxy has set the name, pass on the original one (in nginx: proxy_set_header Host $host).',
  },
  {
    // php-src, sapi/fpm/fpm/fpm_main.c.
    pattern: /Primary script unknown/,
    cause: 'PHP-FPM has no script at the path that it is given',
    fix: "Mount the code at the same path in both containers, or set SCRIPT_FILENAME to the path in PHP's container.",
  },
  {
    // nginx, src/http/ngx_http_core_module.c.
    pattern: /directory index of "[^"]*" is forbidden.*"GET \/ /,
    cause: 'its root folder has no index file',
    fix: 'Check what is mounted at that path, and the directives root and index.',
  },
];

const anyRefusal = new RegExp(refusals.map(({ pattern }) => pattern.source).join('|'));

export const findRefusal = (line: string): Refusal | undefined =>
  anyRefusal.test(line) ? refusals.find(({ pattern }) => pattern.test(line)) : undefined;
