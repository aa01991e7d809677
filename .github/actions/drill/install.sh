#!/bin/bash
# Builds the paws-top that this action is part of, and adds it to the PATH of the job's later steps.
set -euo pipefail
cd "$(dirname "$0")/../../.."

if ! command -v node > /dev/null; then
  echo '::error::cannot install paws-top: node is not on the PATH; run actions/setup-node first'
  exit 1
fi

# If the job's Node.js is too old, this installs one for paws-top alone. The job's own commands keep theirs.
node source/build/prepare.mjs start
node=$(PATH="$PWD/node_modules/.bin:$PATH" node --print process.execPath)
"$node" source/build/build.mjs

bin=$(mktemp -d "$RUNNER_TEMP/paws-top-bin.XXXXXX")
printf '#!/bin/bash\nexec %q -- %q "$@"\n' "$node" "$PWD/dist/cli.js" > "$bin/paws-top"
chmod +x "$bin/paws-top"
echo "$bin" >> "$GITHUB_PATH"
"$bin/paws-top" --version
