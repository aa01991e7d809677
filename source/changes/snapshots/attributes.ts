/** Mirrors the extended attributes of folders. A changed file is copied anew with its own, but a folder stays in place. */
import { formatFind, isFolder, type Listing, quoteBytes, quoteText } from './mirror.ts';

/**
 * Removes the attributes that a folder below the first argument has, and its namesake among the others lacks. No program
 * of coreutils can do that, whereas every image from Debian or Ubuntu has Perl. The numbers are those of llistxattr and
 * lremovexattr (Linux's syscall_64.tbl and asm-generic/unistd.h). The engine sets SELinux's labels itself.
 */
const removeProgram = String.raw`use Config;
my ($list, $remove) = $Config{archname} =~ /^x86_64/ ? (195, 198) : $Config{archname} =~ /^aarch64/ ? (12, 15) : exit 1;
sub names {
  my ($path, $names) = (shift, "\0" x 65536);
  my $length = syscall($list, $path, $names, 65536);
  $length < 0 ? undef : [split /\0/, substr($names, 0, $length)];
}
my $to = shift;
for my $folder (@ARGV) {
  my $path = "$to/$folder";
  my %isWanted = map { $_ => 1 } @{names($folder) or next};
  for my $name (grep { /^(user\.|system\.posix_acl)/ && !$isWanted{$_} } @{names($path) or next}) {
    syscall($remove, $path, $name) == 0 or die "cannot remove the attribute $name of $folder: $!\n";
  }
}`;

/** Without arguments, it only shows by its exit code whether it can run. */
export const removeAttributesCommand = `perl -e ${quoteBytes(removeProgram)}`;

/** Writes the script that gives the folders of `to` exactly the attributes of those in `from`. */
export function formatFolderAttributesScript(from: string, to: string, only: readonly string[] | undefined): string {
  // GNU's `cp` sets them even if it skips every file. Some versions then exit with 1 (coreutils NEWS, 9.2).
  const copy = `for f in ${(only ?? ['.']).map(quoteText).join(' ')}; do [ ! -d "./$f" ] || cp -an "./$f/." ${to}/"$f"; done`;
  const remove = formatFind(`-type d -exec ${removeAttributesCommand} ${to} {} +`, only);
  return `cd ${from} || exit; ${copy}; ${remove}`;
}

/** Whether a folder that both have has changed, which may be in its extended attributes. */
export const hasChangedFolder = (live: Listing, saved: Listing, unchanged: ReadonlySet<string>): boolean =>
  live.entries.entries().some(([path, entry]) => isFolder(entry) && !unchanged.has(path) && saved.entries.has(path));
