// Waits for the lock of the data directory: replaces a broker that is outdated or hung, and yields to any other.
import { setTimeout as sleep } from 'node:timers/promises'
import type { Config } from '@streambus/broker/config'
import { replaces } from '../application.ts'
import { killBroker, runningRecord, sharesNamespaces } from '../broker-process.ts'
import { connect, HANDSHAKE_TIMEOUT_MS, SILENCE_MS_MAX, send } from '../lease.ts'
import { type StartRequest, UNRESPONSIVE_MS_MAX } from '../protocol.ts'
import { claimDirectory } from './data-directory.ts'
import { requireNewPortsFree } from './settings.ts'

const RETRY_MS = 5
const NOTICE_AFTER_MS = 5_000

/**
 * Resolves to null with the lock, or to the lock's holder if the application can use that broker. Rejects with a
 * message for the developer.
 */
export async function takeDirectory(
  request: StartRequest,
  config: Config,
  cancelled: AbortSignal
): Promise<string | null> {
  const { dataDir, application } = request
  const startedMs = performance.now()
  let silentMs = 0
  let hasGivenNotice = false
  for (; ; await sleep(RETRY_MS, undefined, { signal: cancelled })) {
    const holder = claimDirectory(dataDir, request.restartPorts !== null)
    if (holder === null) return null
    const record = runningRecord(dataDir)
    const socket = record === null ? 'refused' : await connect(record.lease)
    silentMs = socket === 'silent' ? silentMs + HANDSHAKE_TIMEOUT_MS : 0
    if (record !== null && typeof socket !== 'string') {
      if (!replaces(application, record)) return (socket.end(), holder)
      await requireNewPortsFree(request, config, record)
      send(socket, { kind: 'hand-over' })
      socket.end()
    } else if (record !== null && silentMs >= SILENCE_MS_MAX) {
      notify(`the broker's process ${record.pid} has not responded for ${silentMs / 1000} s; killing it`)
      killBroker(record.pid)
    }
    const waitedMs = performance.now() - startedMs
    if (waitedMs > UNRESPONSIVE_MS_MAX) throw new Error(inUse(dataDir, holder))
    if (hasGivenNotice || waitedMs < NOTICE_AFTER_MS) continue
    hasGivenNotice = true
    notify(`${inUse(dataDir, holder)}. Waiting up to ${UNRESPONSIVE_MS_MAX / 1000} s`)
  }
}

/** Only Linux names the holder of a lock, and has containers that share its files. */
function isElsewhere(holder: string): boolean {
  const pid = /^process (\d+)$/.exec(holder)?.[1]
  return process.platform === 'linux' && (pid === undefined || !sharesNamespaces(Number(pid)))
}

function inUse(dataDir: string, holder: string): string {
  if (!isElsewhere(holder)) return `the broker of ${dataDir} (${holder}) is starting, shutting down or not responding`
  return (
    `${dataDir} is in use by a broker in another container or on another host, which this process cannot share: ` +
    'stop the old container before you start the new one, or give each container its own dataDir'
  )
}

function notify(message: string): void {
  process.stderr.write(`streambus: ${message}\n`)
}
