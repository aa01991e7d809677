import { reportedFaults } from '../reported-faults.ts';
import { listGivenFindings, listRecordings, loadRecording, toRecordingName } from './recording.ts';

/** The recorded faults that only a conversation with a server shows. A replay cannot detect them, so a live test does. */
export const probedFaults = reportedFaults.filter(({ title }) => {
  const name = toRecordingName(title);
  if (!listRecordings().includes(name)) return false;

  const recording = loadRecording(name);
  const obstacles = listGivenFindings(recording).filter(({ code }) => code.endsWith('.failover-obstacle'));
  return recording.baseline.codes.every((expected) => obstacles.some(({ code }) => code === expected));
});
