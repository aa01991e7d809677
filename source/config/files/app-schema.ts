import * as z from 'zod';
import { type HealthCheckedApp, type IdRule, parseApps } from '../../base/app.ts';
import { StackError } from '../../base/errors.ts';
import { mappingOrOtherSchema, oneOrManySchema } from './validate.ts';

const scalar = z.union([z.string(), z.number(), z.boolean()], 'must be text, a number, true or false');

const request = {
  url: z.string().optional().describe('URL to request, beginning with http:// or https://.'),
  method: z.string().optional().describe('HTTP method (default: GET).'),
  headers: z.record(z.string(), scalar).optional().describe('HTTP request headers.'),
  body: z.unknown().optional().describe('Request body. Text is sent as is, any other value as JSON.'),
};
const status = scalar.optional().describe('Expected HTTP status (default: any below 400).');
const urlOnly = z.string('must be a URL, or a mapping with url or command');

const write = z.strictObject({
  ...request,
  method: z.string().optional().describe('HTTP method (default: POST).'),
  status,
  text: scalar.optional().describe('Text that an acknowledgement must contain.'),
  command: z.string().optional().describe('Shell command that exits with 0 once {id} is stored.'),
});

const read = z.strictObject({
  ...request,
  command: z.string().optional().describe('Shell command that prints what is stored for {id}, and exits with 0.'),
  text: scalar.optional().describe('Text that the answer contains only if the id is stored. It may contain {id}.'),
  count: z
    .string()
    .optional()
    .describe('Field of a JSON answer with the number of copies or their list, such as data.orders.'),
  within: z
    .string('must be a duration with a unit, such as 500ms or 2s')
    .optional()
    .describe('How long a write may take to become readable (default: 0s).'),
});

const detailed = z.strictObject({
  ...request,
  status,
  text: scalar.nullable().optional().describe('Text that the response must contain.'),
  command: z.string().optional().describe('Shell command that exits with 0 while the application is healthy.'),
  write: mappingOrOtherSchema(write, urlOnly)
    .optional()
    .describe('Request or command that stores {id}. The rows stay.'),
  read: mappingOrOtherSchema(read, urlOnly).optional().describe('Request or command that fetches {id} again.'),
});

/** The values are checked by the same code as those of `--app`. `ids` says whether a write must contain `{id}`. */
const createAppSchema = (ids: IdRule) =>
  mappingOrOtherSchema(detailed, urlOnly).transform((value, context): readonly HealthCheckedApp[] => {
    try {
      // The callback reports an invalid value to Zod. It must not return, so it throws an error that is caught below.
      return parseApps(
        value,
        (message, ...path) => {
          context.issues.push({ code: 'custom', message, input: value, path: [...path] });
          throw new StackError('usage', message);
        },
        ids,
      );
    } catch (error) {
      if (error instanceof StackError) return z.NEVER;
      throw error;
    }
  });

/** The `app` key of project files and drill files. */
export const createAppsSchema = (ids: IdRule) =>
  oneOrManySchema(createAppSchema(ids))
    .transform((apps) => apps.flat())
    .nullish()
    .describe('Applications to health-check during a drill.');
