import { testPodman } from './podman.ts';

testPodman('5.4', 'trixie');
