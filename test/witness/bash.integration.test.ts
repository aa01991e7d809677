import { testTable } from './table.ts';

testTable('bash');
