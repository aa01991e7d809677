import * as z from 'zod';
import { type HealthCheckedApp, parseApps } from '../../base/app.ts';
import { StackError } from '../../base/errors.ts';
import { mappingOrOtherSchema, oneOrManySchema } from './validate.ts';

const scalar = z.union([z.string(), z.number(), z.boolean()], 'must be text, a number, true or false');

const detailed = z.strictObject({
  url: z.string().optional().describe('URL to request, beginning with http:// or https://.'),
  method: z.string().optional().describe('HTTP method (default: GET).'),
  headers: z.record(z.string(), scalar).optional().describe('HTTP request headers.'),
  body: z.unknown().optional().describe('Request body. Text is sent as is, any other value as JSON.'),
  status: scalar.optional().describe('Expected HTTP status (default: any below 400).'),
  text: scalar.nullable().optional().describe('Text that the response must contain.'),
  command: z.string().optional().describe('Shell command that exits with 0 while the application is healthy.'),
});

/** The values are checked by the same code as those of `--app`. */
const app = mappingOrOtherSchema(detailed, z.string('must be a URL, or a mapping with url or command')).transform(
  (value, context): readonly HealthCheckedApp[] => {
    try {
      return parseApps(value, (message, key) => {
        context.issues.push({ code: 'custom', message, input: value, path: key === undefined ? [] : [key] });
        throw new StackError('usage', message);
      });
    } catch (error) {
      if (error instanceof StackError) return z.NEVER;
      throw error;
    }
  },
);

/** The `app` key of project files and drill files. */
export const appsSchema = oneOrManySchema(app)
  .transform((apps) => apps.flat())
  .nullish()
  .describe('Applications to health-check during a drill.');
