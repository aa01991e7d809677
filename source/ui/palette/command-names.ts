/** For the id of a key binding or an action, the commands that do the same, unless its label is the command's name. */
const commandNames: Readonly<Record<string, readonly string[]>> = {
  'list.up-project': ['up'],
  'stack.down': ['down'],
  'stack.profiles': ['profile'],
  'stack.connections': ['env'],
  'list.snapshots': ['snapshot'],
  'patroni.backup': ['backup'],
  'postgres.backup': ['backup'],
  'patroni.restore': ['restore'],
  'postgres.restore': ['restore'],
  'list.shell': ['exec'],
  'list.console': ['psql', 'redis-cli'],
  'list.stop': ['stop', 'start'],
  'drill.menu': ['drill', 'break'],
  'drill.heal': ['heal'],
  'screen.help': ['keys'],
};

export const listCommandNames = (id = ''): readonly string[] => commandNames[id] ?? [];
