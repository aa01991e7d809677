import { buildClientsPane } from './clients.ts';
import { buildErrorsPane } from './errors.ts';
import { buildStatementsPane } from './statements.ts';

export const activityContents = { clients: buildClientsPane, statements: buildStatementsPane, errors: buildErrorsPane };
