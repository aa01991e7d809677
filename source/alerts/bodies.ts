import type { AlertMessage } from './message.ts';
import type { HttpAlertReceiver } from './receivers.ts';

type Body = { readonly headers: Readonly<Record<string, string>>; readonly text: string };

const json = (value: unknown): Body => ({
  headers: { 'content-type': 'application/json' },
  text: JSON.stringify(value),
});

/** Formats a message for each service, so that none of its text is interpreted as markup. */
export const alertBodyFormatters: Readonly<Record<HttpAlertReceiver['kind'], (message: AlertMessage) => Body>> = {
  webhook: json,

  // The body is the message (docs.ntfy.sh/publish). Since ntfy 2.16, it replaces one with the same sequence id.
  ntfy: ({ title, text, level, incident }) => ({
    headers: {
      'content-type': 'text/plain; charset=utf-8',
      'x-title': `=?UTF-8?B?${Buffer.from(title).toString('base64')}?=`,
      'x-priority': level === 'down' ? 'high' : 'default',
      'x-tags': level === 'ok' ? 'white_check_mark' : 'warning',
      'x-sequence-id': incident,
    },
    text,
  }),

  // Escape &, < and >, which Slack uses for links and mentions (api.slack.com, Formatting text).
  slack: ({ title, text }) =>
    json({
      text: `${title}\n${text}`.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;'),
      mrkdwn: false,
      unfurl_links: false,
    }),

  // Use TextRun, because a TextBlock would be parsed as Markdown (Adaptive Cards 1.2).
  teams: ({ title, text }) => {
    const body = [title, ...text.split('\n')].map((line, index) => ({
      type: 'RichTextBlock',
      inlines: [{ type: 'TextRun', text: line, weight: index === 0 ? 'bolder' : 'default' }],
    }));
    const content = { type: 'AdaptiveCard', version: '1.2', body };
    return json({
      type: 'message',
      attachments: [{ contentType: 'application/vnd.microsoft.card.adaptive', content }],
    });
  },
};
