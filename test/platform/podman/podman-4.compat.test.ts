// @module-tag heavy
// @module-tag slow
import { testPodman } from './podman.ts';

testPodman({
  version: '4.3',
  suite: 'bookworm',
  includedStack: { user: 'root', profile: 'minimal' },
  podmanComposeStack: { user: 'dev' },
});
