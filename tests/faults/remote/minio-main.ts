// `npm run test:long minio`: runs the tests of this folder against a MinIO server instead of the file store.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import path from 'node:path'
import { parseOptions } from '../../../tools/script-options.ts'
import { startMinio } from './minio.ts'

const USAGE = `usage: npm run test:long minio -- [FILE…] [vitest options]

Starts MinIO on loopback and runs tests/faults/remote against it. Needs \`minio\` on PATH,
or its path in STREAMBUS_MINIO:

  micromamba create -p /tmp/minio -c conda-forge minio-server
  STREAMBUS_MINIO=/tmp/minio/bin/minio npm run test:long minio

  FILE     only test files whose path contains FILE
  -t TEXT  only tests whose name matches TEXT`

parseOptions(USAGE, { strict: false })
const minio = await startMinio().catch(({ message }: Error) => {
  console.error(message)
  return process.exit(2)
})
const root = path.join(import.meta.dirname, '../../..')
const args = ['node_modules/vitest/vitest.mjs', 'run', '--config', 'tests/faults/remote/vitest.config.ts']
const vitest = spawn(process.execPath, [...args, ...process.argv.slice(2)], {
  cwd: root,
  stdio: 'inherit',
  env: { ...process.env, TEST_MINIO: JSON.stringify({ url: minio.url('tests'), env: minio.env }) }
})
for (const signal of ['SIGINT', 'SIGTERM'] as const) process.on(signal, () => vitest.kill(signal))
await once(vitest, 'exit')
await minio.stop()
process.exitCode = vitest.exitCode ?? 1
