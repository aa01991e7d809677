#!/bin/bash
# Builds the paws-top that this action is part of, and adds it to the PATH of the job's later steps.
set -euo pipefail
cd "$(dirname "$0")/../../.."

if ! node --eval 'process.exit(parseInt(process.versions.node, 10) >= 26 ? 0 : 1)'; then
  echo '::error::cannot install paws-top: it needs Node.js 26 or newer; first run actions/setup-node with "node-version: 26"'
  exit 1
fi

node source/build/prepare.mjs start
node source/build/build.mjs

# A later step of the job may select another Node.js.
node=$(node --print process.execPath)
bin=$(mktemp -d "$RUNNER_TEMP/paws-top-bin.XXXXXX")
printf '#!/bin/bash\nexec %q -- %q "$@"\n' "$node" "$PWD/dist/cli.js" > "$bin/paws-top"
chmod +x "$bin/paws-top"
echo "$bin" >> "$GITHUB_PATH"
"$bin/paws-top" --version
