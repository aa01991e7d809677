// A CommonJS package that is imported lazily keeps its named exports in the bundle only through a module of ours.
export { extract, pack } from 'tar-stream';
