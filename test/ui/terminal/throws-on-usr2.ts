/** Preloaded with `node --import`, so that tests can crash the program without a hook in its code. */
import { EventEmitter } from 'node:events';

process.on('SIGUSR2', () => {
  const error = new Error('thrown on purpose');
  if (process.env.THROWS === 'later') void Promise.reject(error);
  else if (process.env.THROWS === 'event') new EventEmitter().emit('error', error);
  else throw error;
});
