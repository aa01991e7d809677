import { declareCommand, type FlagValues, list, oneOf, text, toggle } from '../declare.ts';
import {
  allowDataLoss,
  allowSplitBrain,
  dryRun,
  json,
  mutatingExitCodes,
  startExitCodes,
  yes,
  yesRemote,
} from '../flags.ts';
import { waitTimeout } from '../timeout-flag.ts';

const pullPolicies = ['always', 'missing', 'never'] as const;
const service = list('NAME', 'change only this service (repeatable)', { completion: 'service' });
const swarm = toggle('use Docker Swarm; give one --host for each node');

const upFlags = {
  build: toggle('build the images again, and replace their containers'),
  cache: toggle('like --build, but without the build cache', { default: true }),
  pull: {
    ...oneOf('[WHEN]', 'pull the images: always (if WHEN is omitted), missing or never', pullPolicies),
    implied: 'always',
  },
  runJobs: toggle('also run the manual jobs that the services wait for'),
  removeOrphans: toggle('remove the containers of services that the files no longer define'),
  renewAnonVolumes: toggle('replace the anonymous volumes with new ones'),
  watch: toggle('then sync or rebuild at each save, as develop.watch declares'),
  service,
  leader: text('NAME', 'keep the data of this member, and let the others copy it'),
  waitTimeout,
  resetVariables: toggle('drop the values that an earlier shell gave the containers'),
  resetFiles: toggle("use Compose's choice of files and name, not those of the last start"),
  dryRun,
  yes,
  yesRemote,
  install: toggle('install Docker if no engine is found (Debian and Ubuntu, as root)'),
  swarm,
  observe: toggle('also start Prometheus, exporters, alerting rules and Grafana'),
  allowDataLoss,
  allowSplitBrain,
};
export type UpFlags = FlagValues<typeof upFlags>;

export const up = declareCommand({
  description: 'start the project of this folder or of DIR, and apply changes',
  argsUsage: '[DIR|PROFILE]',
  maxArgs: 1,
  completion: 'profile',
  flags: upFlags,
  details:
    'With --project paws, or outside any project, it starts the included stack: minimal, backend, full (default) or proxy.',
  exitCodes: startExitCodes,
  examples: ['paws-top up --build --service web'],
});

const downFlags = {
  service,
  dryRun,
  yes,
  volumes: toggle("also remove the stack's data and secrets"),
  swarm,
  allowDataLoss,
  yesRemote,
};
export type DownFlags = FlagValues<typeof downFlags>;

export const down = declareCommand({
  description: 'stop the stack and remove its containers',
  argsUsage: '[DIR]',
  maxArgs: 1,
  flags: downFlags,
  details:
    'Prints its plan, and asks for confirmation. DIR selects the Compose project of another folder. For your own project, --volumes also requires --allow-data-loss. Before stopping, moves leadership to the members that every profile includes, so that the next start is quick.',
  exitCodes: mutatingExitCodes,
  examples: ['paws-top down', 'paws-top down --project paws --volumes --yes'],
});

const profileFlags = {
  add: list('NAME', 'switch this profile on (repeatable)', { completion: 'profile' }),
  remove: list('NAME', 'switch this profile off (repeatable)', { completion: 'profile' }),
  waitTimeout,
  dryRun,
  yes,
  yesRemote,
  allowDataLoss,
  json,
};
export type ProfileFlags = FlagValues<typeof profileFlags>;

export const profile = declareCommand({
  description: 'switch to another profile, or switch profiles on and off',
  argsUsage: '[NAME]',
  maxArgs: 1,
  completion: 'profile',
  flags: profileFlags,
  details:
    'Prints the plan, asks for confirmation, and moves leaders before it stops members. If it is interrupted, run it again to continue.',
  exitCodes: startExitCodes,
  examples: [
    'paws-top profile minimal --dry-run',
    'paws-top profile full --yes',
    'paws-top profile --add tools --remove debug',
  ],
});

const healFlags = {
  forget: text('ID', 'remove this entry from the journal without undoing it'),
  deadMan: { ...text('JSON', 'run as the watchdog process'), isHidden: true },
};
export type HealFlags = FlagValues<typeof healFlags>;

export const heal = declareCommand({
  description: 'undo every fault that is still in the journal',
  flags: healFlags,
  details:
    'The journal lists the faults and temporary changes that have not been undone yet. An entry is removed only after paws-top has confirmed that the change is undone. If an undo fails, heal prints the ID of its entry. Use --forget if the server is gone, or if you have undone the change yourself. It also removes what a killed paws-top has left, such as a console. That is no fault, so a failure to remove it is printed, but does not change the exit code.',
  exitCodes: { 0: 'done', 1: 'failed', 69: 'no engine' },
  examples: ['paws-top heal'],
});

export const init = declareCommand({
  description: 'write a configuration file from what auto-discovery found',
  flags: {},
  details:
    'Writes .paws-top.yaml beside the compose file, or into the current directory for the included stack. The file lists each discovered service with its system. Commented examples show how to set ports and passwords, and how to add members that do not run in a container. Settings in the file override auto-discovery.',
  exitCodes: { 0: 'done', 1: 'failed', 69: 'no engine' },
  examples: ['paws-top init'],
});

const snapshotFlags = {
  waitTimeout,
  yes,
  yesRemote,
  dryRun,
  allowDataLoss,
  savedIn: text('DIR', 'use the snapshots that another folder has saved under this project name', {
    completion: 'file',
  }),
  json: toggle('print the list, or the saved snapshot, as JSON'),
};
export type SnapshotFlags = FlagValues<typeof snapshotFlags>;

export const snapshot = declareCommand({
  description: "save the project's volumes at one instant, and restore them",
  argsUsage: '[ACTION] [NAME]',
  maxArgs: 2,
  completion: ['list', 'save', 'restore', 'delete', 'prune'],
  flags: snapshotFlags,
  details:
    'ACTION is list (the default), save, restore, delete, or prune, which deletes the automatic snapshots. Without a NAME, save uses the git branch and the time. A restore first saves the present state, so it can be undone. See "paws-top help data-safety".',
  exitCodes: startExitCodes,
  examples: [
    'paws-top snapshot save before-migration',
    'paws-top snapshot restore before-migration',
    'paws-top snapshot',
  ],
});

const backupFlags = {
  yes: toggle('overwrite an existing file'),
  database: text('NAME', 'dump only this database, without roles'),
};
export type BackupFlags = FlagValues<typeof backupFlags>;

export const backup = declareCommand({
  description: 'dump the PostgreSQL databases from the primary to a file',
  synonyms: ['dump'],
  argsUsage: 'FILE',
  maxArgs: 1,
  completion: 'file',
  flags: backupFlags,
  details:
    'Runs pg_dumpall, which includes roles, or pg_dump for one database, in the container or else on this machine. The file is compressed if its name ends in .gz. A backup that fails, or would be incomplete, leaves no file. An ordinary role needs --database. To go back to it, run "paws-top restore FILE", which needs a server in a container.',
  exitCodes: mutatingExitCodes,
  examples: ['paws-top backup stack.sql.gz', 'paws-top backup before-migration.sql.gz --database shop'],
});

const restoreFlags = {
  yes,
  yesRemote,
  database: text('NAME', 'replace or create only this database; required for a file of pg_dump'),
  verify: toggle('test whether the file loads, and keep the old data'),
  inPlace: toggle('drop the old data first; use this if the disk cannot hold both copies'),
};
export type RestoreFlags = FlagValues<typeof restoreFlags>;

export const restore = declareCommand({
  description: 'restore PostgreSQL databases from a backup or a file of pg_dump',
  argsUsage: 'FILE',
  maxArgs: 1,
  completion: 'file',
  flags: restoreFlags,
  details:
    'Lists the databases that will be replaced and asks for confirmation. Loads the backup alongside the old data and switches to it only at the end, so an interrupted restore changes nothing. Existing roles keep their passwords. The server must run in a container. For one that is known only by its address, see "Without containers" in "paws-top help data-safety".',
  exitCodes: mutatingExitCodes,
  examples: ['paws-top restore stack.sql.gz', 'paws-top restore shop.dump --database shop'],
});
