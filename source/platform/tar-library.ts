// A CommonJS package that is imported lazily keeps its named exports in the bundle only through a module of ours.
import * as tar from 'tar-stream';

export const extract: typeof tar.extract = tar.extract;
export const pack: typeof tar.pack = tar.pack;
