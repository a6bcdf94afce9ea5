// Helper for the Docker image: lists the broker's log directories and runs the container's health checks.
//   container.ts script NAME ARGS…     stands in for a program of the Kafka images
// container.ts directories COMMAND…  prints the log directories of the broker that COMMAND starts, one per line
// container.ts live | ready | synced  probes the broker that is process 1; exit code 0 means success
import fs from 'node:fs'
import http from 'node:http'
import module from 'node:module'
import net from 'node:net'
import os from 'node:os'
import path from 'node:path'
import { parseArgs } from 'node:util'
import type { Address, Config } from '@streambus/broker/config'
import type { StartOptions } from './commands/start.ts'

const PROBE_TIMEOUT_MS = 8_000

/** Health endpoints of the admin port. */
const PROBES = { live: 'live', ready: 'ready', synced: 'ready?synced=1' } as const
type Probe = keyof typeof PROBES

/** The settings of the broker that this command line starts. Unknown arguments are ignored. */
export async function configOf(command: readonly string[], environment: NodeJS.ProcessEnv): Promise<Config> {
  // These imports load 150 files, so they are deferred until `enableCompileCache` has run.
  const { startConfig } = await import('@streambus/broker/config')
  const { settingsFromFlags } = await import('./commands/start.ts')
  const { beforeSecure } = await import('./secure/before-secure.ts')
  const text = { type: 'string' } as const
  const { values } = parseArgs({
    args: command.slice(command.indexOf('start') + 1),
    strict: false,
    options: {
      config: text,
      set: { type: 'string', multiple: true },
      listeners: text,
      'admin-listener': text,
      'log-dirs': text,
      join: text,
      secure: { type: 'boolean' }
    }
  })
  const { 'admin-listener': adminListener, 'log-dirs': logDirs, ...otherFlags } = values
  const baseOptions = settingsFromFlags({ ...otherFlags, adminListener, logDirs } as StartOptions)
  const runOptions = otherFlags.secure === true ? beforeSecure(baseOptions) : baseOptions
  return startConfig({ ...runOptions, environment, readFile: file => fs.readFileSync(file) })
}

/** Without an admin port, a broker counts as healthy while it accepts connections. */
export function isHealthy({ adminListener, listeners }: Config, probe: Probe): Promise<boolean> {
  if (adminListener === null) return isOpen(listeners[0])
  const { promise, resolve } = Promise.withResolvers<boolean>()
  // Use node:http, because `fetch` takes 0.1 s to load.
  const requestOptions = {
    ...connectAddress(adminListener),
    path: `/health/${PROBES[probe]}`,
    timeout: PROBE_TIMEOUT_MS
  }
  const request = http.get(requestOptions, ({ statusCode }) => {
    resolve(statusCode === 200)
    request.destroy()
  })
  request.once('timeout', () => request.destroy())
  for (const event of ['error', 'close']) request.once(event, () => resolve(false))
  return promise
}

function isOpen(address: Address | undefined): Promise<boolean> {
  // An ephemeral port cannot be probed.
  if (address === undefined || address.port === 0) return Promise.resolve(true)
  const { promise, resolve } = Promise.withResolvers<boolean>()
  const socket = net.connect({ ...connectAddress(address), timeout: PROBE_TIMEOUT_MS, noDelay: true })
  socket.on('connect', () => resolve(true))
  for (const event of ['error', 'timeout']) socket.once(event, () => resolve(false))
  return promise.finally(() => socket.destroy())
}

/** Maps a wildcard bind address to loopback. */
function connectAddress({ host, port }: Address): Address {
  if (host === '' || host === '0.0.0.0') return { host: '127.0.0.1', port }
  return { host: host === '::' ? '::1' : host, port }
}

/**
 * A probe runs every few seconds and needs half a second of CPU time without the compile cache, so on a busy machine a
 * healthy broker would fail it. Root has a separate cache, because it must not run code that the broker's user can
 * write.
 */
function enableCompileCache(): void {
  const isRoot = process.getuid?.() === 0
  module.enableCompileCache(isRoot ? path.join(os.userInfo().homedir, '.cache/node-compile-cache') : undefined)
}

async function runScript([program = '', ...args]: readonly string[]): Promise<number> {
  const [{ runKafkaScript }, { processIo }] = await Promise.all([import('./kafka-scripts.ts'), import('./main.ts')])
  const io = processIo()
  const exitCode = await runKafkaScript(program, args, io)
  await Promise.all([io.stdout.flushed(), io.stderr.flushed()])
  return exitCode
}

async function main([task = '', ...command]: readonly string[]): Promise<number> {
  if (task === 'directories') {
    const { values } = await configOf(command, process.env)
    const { holdsKafkaData } = await import('@streambus/broker/config')
    // Skip Apache Kafka's directories: the entrypoint chowns each printed one, so Kafka could no longer write to it.
    for (const directory of values['log.dirs']) if (!holdsKafkaData(directory, fs.existsSync)) console.log(directory)
    return 0
  }
  if (task === 'script') return runScript(command)
  if (!(task in PROBES)) throw new Error(`unknown task: ${task}`)
  const process1 = fs.readFileSync('/proc/1/cmdline', 'utf8').split('\0')
  const config = await configOf(process1, process.env)
  // Flush now: a probe that times out is killed, and the next one would compile everything again.
  module.flushCompileCache()
  return (await isHealthy(config, task as Probe)) ? 0 : 1
}

if (import.meta.main) {
  enableCompileCache()
  // Fail without a message, because the broker itself reports invalid settings.
  process.exitCode = await main(process.argv.slice(2)).catch(() => 1)
}
