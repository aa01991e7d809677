import { declareCommand, type FlagValues, text } from '../declare.ts';
import { heartbeat, json } from '../flags.ts';

const doctorFlags = {
  json,
  heartbeat,
  bundle: text('FILE', 'also write a tar.gz archive for a bug report, without passwords', { completion: 'file' }),
};
export type DoctorFlags = FlagValues<typeof doctorFlags>;

export const doctor = declareCommand({
  description: 'check the machine and the stack for problems, and suggest fixes',
  flags: doctorFlags,
  details:
    'Each finding says how the problem was detected and why it matters. As status does, it first undoes the faults that a killed drill has left, and it may send a test write. It changes nothing else.',
  exitCodes: { 0: 'no problems found', 1: 'problems found', 3: 'none found, but a read failed', 69: 'no engine' },
  examples: ['paws-top doctor', 'paws-top doctor --bundle report.tar.gz'],
});
