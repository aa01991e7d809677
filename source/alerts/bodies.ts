import type { AlertMessage } from './message.ts';
import type { HttpAlertReceiver } from './receivers.ts';

type Body = { readonly headers: Readonly<Record<string, string>>; readonly text: string };

const json = (value: unknown): Body => ({
  headers: { 'content-type': 'application/json' },
  text: JSON.stringify(value),
});

/** One formatter per kind of receiver. Each ensures that the message text is not interpreted as markup. */
export const alertBodyFormatters: Readonly<Record<HttpAlertReceiver['kind'], (message: AlertMessage) => Body>> = {
  webhook: json,

  // The body is plain text (docs.ntfy.sh/publish). In ntfy 2.16+, a message replaces any with the same sequence ID.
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
