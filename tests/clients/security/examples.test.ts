// Runs the examples of docs/SECURITY.md in their order, in one shell and one directory, on free ports.
import { execFile } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { promisify } from 'node:util'
import { freePort, tempDir } from '@streambus/testkit'
import { expect, test } from 'vitest'
import { isOnPath } from '../../support/installed.ts'

const ROOT = path.join(import.meta.dirname, '../../..')
const hasTools =
  process.platform !== 'win32' &&
  (await Promise.all(['bash', 'curl', 'openssl', 'grep', 'cp'].map(isOnPath))).every(Boolean)

/** `streambus start` runs in the background, in place of the brokers before it unless it joins them. */
const PRELUDE = String.raw`set -e
pids=()
stop() { for pid in "${'$'}{pids[@]}"; do kill -9 $pid || true; wait $pid || true; done; pids=(); }
trap stop EXIT
streambus() {
  if [ "$1" != start ]; then "$NODE" "$CLI" "$@"; return; fi
  [[ $* = *--join* ]] || stop
  : >start.log
  "$NODE" "$CLI" "$@" >>start.log 2>&1 &
  pids+=($!)
  until grep -q '^streambus ready' start.log; do kill -0 $! || { cat start.log >&2; return 1; }; sleep 0.1; done
}
`

/** The first line of a file's block is a comment with its name. Later blocks of the same name continue it. */
function commandsOf(language: string, text: string): string {
  if (language === 'bash') return text
  const [, name] = /^# (\S+)\n/.exec(text) ?? []
  expect(name, text).toBeDefined()
  return `cat >>${name} <<'END'\n${text}END\n`
}

test.skipIf(!hasTools)('every example of SECURITY.md runs', async () => {
  const directory = tempDir('examples')
  const ports = new Map<string, number>()
  for (const port of ['9092', '9093', '9192', '9193', '8080']) ports.set(port, await freePort())
  const onFreePorts = (text: string): string => text.replaceAll(/(?<=:)\d{4}\b/g, port => String(ports.get(port) ?? 0))
  const blocks = [...readFileSync(path.join(ROOT, 'docs/SECURITY.md'), 'utf8').matchAll(/^```(\w*)\n(.*?)^```$/gms)]
  const script = blocks.flatMap(([, language = '', text = '']) =>
    language === 'json' ? [] : commandsOf(language, text)
  )
  const defaults =
    'listeners=127.0.0.1:9092\nadmin.listener=127.0.0.1:8080\nschema.registry.listener=127.0.0.1:8081\ncluster.listener=127.0.0.1:9093\n'
  writeFileSync(path.join(directory.path, 'defaults.properties'), onFreePorts(defaults))
  const env = {
    PATH: process.env['PATH'],
    NODE: process.execPath,
    CLI: path.join(ROOT, 'packages/cli/bin/streambus.js'),
    STREAMBUS_DEFAULTS: 'defaults.properties',
    STREAMBUS_BOOTSTRAP: onFreePorts('localhost:9092')
  }
  try {
    const { stdout } = await promisify(execFile)('bash', ['-c', PRELUDE + onFreePorts(script.join(''))], {
      cwd: directory.path,
      env
    })
    expect(stdout).toContain('User:alice may write topic orders')
  } finally {
    directory.remove()
  }
})
