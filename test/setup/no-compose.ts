import { vi } from 'vitest';
import type { ModelQuery } from '../../source/platform/compose/read-model.ts';

// The unit tier needs no Compose, so the files are merged in its place. `read-model.integration.test.ts` asks the real one.
vi.mock('../../source/platform/compose/read-model.ts', async (importOriginal) => {
  const original = await importOriginal<typeof import('../../source/platform/compose/read-model.ts')>();
  const { mergeComposeTexts } = await import('../../source/platform/compose/templates.ts');
  function readComposeModel(query: ModelQuery) {
    const model = mergeComposeTexts(query.texts);
    const isValid = typeof (model as { services?: unknown } | null)?.services === 'object';
    const config = async (flags: readonly string[]) => ({
      exitCode: isValid && flags.includes('--no-interpolate') ? 0 : 1,
      stdout: JSON.stringify(model),
      stderr: '',
    });
    // No folder can be created below this file, so nothing is cached.
    return original.readComposeModel({ ...query, config, env: { XDG_CACHE_HOME: '/dev/null' } });
  }
  return { readComposeModel };
});
