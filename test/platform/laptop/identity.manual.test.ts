import { afterAll, beforeAll } from 'vitest';
import { defineIdentityTests } from '../../advice/identity-cases.ts';
import { resolveImage } from '../images/stand-ins.ts';
import { createLaptop, type Laptop } from './laptop.ts';

let laptop: Laptop;

beforeAll(async () => {
  const included = ['etcd', 'patroni', 'redis'].map((name) => `paws-top/${name}:latest`);
  laptop = await createLaptop([...included, await resolveImage('postgres:17')]);
});
afterAll(() => laptop?.end());

defineIdentityTests((script) => laptop.sh(script));
