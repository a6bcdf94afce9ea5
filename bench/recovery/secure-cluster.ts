// Five brokers with TLS and SASL, started and used through the CLI as the manual describes.
import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import fs from 'node:fs'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import type { ClientOptions } from '@streambus/client'
import { temporaryDirectory } from '../temporary-directory.ts'

/** The entry point that users run, which enables Node's compile cache. */
const MAIN = fileURLToPath(new URL('../../packages/cli/bin/streambus.js', import.meta.url))
/** The other brokers' ports follow in steps of 100. */
const ADDRESS = '127.0.0.1:21092'

export interface SecureCluster {
  /** The parent process of the brokers. */
  readonly pid: number
  readonly client: ClientOptions
  /** Runs a `streambus` command as the admin, in a new process. Resolves with its output. */
  readonly cli: (line: string) => Promise<string>
}

export async function withSecureCluster(
  storeUrl: string,
  use: (cluster: SecureCluster) => Promise<void>
): Promise<void> {
  const directory = temporaryDirectory('recovery')
  const secure = `${directory}/data/.secure`
  const settings = [
    `log.dirs=${directory}/data`,
    `listeners=SASL_SSL://${ADDRESS}`,
    'admin.listener=none',
    `remote.storage.url=${storeUrl}`
  ]
  const args = [MAIN, 'start', '--brokers', '5', '--secure', ...settings.flatMap(each => ['--set', each])]
  const brokers = spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'pipe'] })
  const exit = once(brokers, 'exit')
  let log = ''
  brokers.stderr.on('data', (chunk: Buffer) => (log = `${log}${chunk.toString()}`.slice(-4_000)))
  try {
    await new Promise<void>((resolve, reject) => {
      brokers.stdout.on('data', (chunk: Buffer) => chunk.includes('streambus ready') && resolve())
      brokers.once('exit', () => reject(new Error(`the brokers did not start:\n${log}`)))
    })
    const tls = { ca: fs.readFileSync(`${secure}/ca.pem`, 'utf8'), checksHostName: true, checksCertificate: true }
    const password = fs.readFileSync(`${secure}/admin.password`, 'utf8').trim()
    const login = { mechanism: 'SCRAM-SHA-512', username: 'admin', password } as const
    const connection = ['-b', ADDRESS, '--command-config', `${secure}/admin.properties`]
    await use({
      pid: brokers.pid as number,
      client: { bootstrap: ADDRESS, clientId: 'bench', security: { tls, login } },
      cli: async line => (await promisify(execFile)(process.execPath, [MAIN, ...connection, ...line.split(' ')])).stdout
    })
  } finally {
    brokers.kill('SIGINT')
    await exit
    fs.rmSync(directory, { recursive: true, force: true })
  }
}
