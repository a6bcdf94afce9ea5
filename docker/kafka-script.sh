#!/bin/sh
# Linked under the names of the programs that Compose files run in a Kafka image. See docs/DEPLOY.md.
case "${0##*/}" in
  run | run.sh) exec streambus-entrypoint streambus start ;;
  *) exec node /opt/streambus/dist/cli/src/container.js script "${0##*/}" "$@" ;;
esac
