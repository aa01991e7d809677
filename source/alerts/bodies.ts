import type { Message } from './message.ts';
import type { HttpReceiver } from './receivers.ts';

type Body = { readonly headers: Readonly<Record<string, string>>; readonly text: string };

const json = (value: unknown): Body => ({
  headers: { 'content-type': 'application/json' },
  text: JSON.stringify(value),
});

/** A message as each service takes it, with nothing in it that the service would read as markup. */
export const bodies: Readonly<Record<HttpReceiver['kind'], (message: Message) => Body>> = {
  webhook: json,

  // The body is the message (docs.ntfy.sh/publish). From ntfy 2.16 on, one with the same sequence id replaces the one before.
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

  // Links and mentions are made of &, < and > (api.slack.com, Formatting text).
  slack: ({ title, text }) =>
    json({
      text: `${title}\n${text}`.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;'),
      mrkdwn: false,
      unfurl_links: false,
    }),

  // A TextBlock would be read as Markdown, a TextRun is not (Adaptive Cards 1.2).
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
