import { reportedFaults } from '../reported-faults.ts';
import { listRecordings, loadRecording, toRecordingName } from './recording.ts';

/** The recorded faults that only a conversation with a server shows. A replay cannot detect them, so a live test does. */
export const probedFaults = reportedFaults.filter(({ title }) => {
  const name = toRecordingName(title);
  if (!listRecordings().includes(name)) return false;

  const { baseline, probed } = loadRecording(name);
  const obstacles = probed.reasons.filter(({ code }) => code.endsWith('.failover-obstacle'));
  return baseline.codes.every((expected) => obstacles.some(({ code }) => code === expected));
});
