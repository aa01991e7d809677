import { testPodman } from './podman.ts';

testPodman('4.3', 'bookworm');
