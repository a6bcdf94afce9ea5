#!/bin/sh
# Runs the given command as a non-root user.
#
# Docker creates a missing bind mount directory owned by root. When started as root, this script therefore chowns the
# log directories to `node` and drops all privileges. Under any other user (`docker run --user`, runAsUser) it runs the
# command directly, and the directories must already be writable.
set -eu

if [ "$(id -u)" != 0 ]; then
  exec "$@"
fi

export HOME=/home/node

# One directory per line; names may contain spaces and glob characters.
set -f
IFS='
'
for directory in $(node /opt/streambus/dist/cli/src/container.js directories "$@"); do
  mkdir -p "$directory"
  # Changes only files with another owner, so later starts just scan the directory.
  find "$directory" ! -user node -exec chown -h node:node {} +
done
unset IFS
set +f

exec setpriv --reuid=node --regid=node --init-groups --inh-caps=-all --no-new-privs -- "$@"
