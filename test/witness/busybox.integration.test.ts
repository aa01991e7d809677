import { testTable } from './table.ts';

testTable('busybox');
