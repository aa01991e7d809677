// @module-tag heavy
// @module-tag slow
import { testPodman } from './podman.ts';

testPodman({
  version: '5.4',
  suite: 'trixie',
  includedStack: { user: 'dev', profile: 'full' },
  podmanComposeStack: { user: 'root' },
});
