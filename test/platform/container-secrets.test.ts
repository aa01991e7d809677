import { expect, test } from 'vitest';
import { createContainerRedactor } from '../../source/platform/container-secrets.ts';
import { containerWith } from './containers.ts';

const env = { PATRONI_SUPERUSER_PASSWORD: 'correct-horse', PATRONI_SCOPE: 'paws' };

test.each([
  ['connecting as postgres with correct-horse', 'connecting as postgres with ***'],
  [`'requirepass "battery"'`, "'requirepass ***"],
  ['FATAL postgres://paws:staple@172.28.2.1:5432/paws', 'FATAL postgres://paws:***@172.28.2.1:5432/paws'],
  ['sentinel auth-pass paws hunter2', 'sentinel auth-pass paws ***'],
  ['password: swordfish', 'password: ***'],
  [">>> 'user default on ~* >sesame +@all'", ">>> 'user default on ~* >*** +@all'"],
])('the secret in the log line %s is redacted', (line, redacted) => {
  expect(createContainerRedactor(containerWith({ env }), [])(line)).toBe(redacted);
});
