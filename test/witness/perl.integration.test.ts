import { testTable } from './table.ts';

testTable('perl');
