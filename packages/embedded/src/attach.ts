// Takes a lease on the broker of a data directory, and starts that broker if none is running.
import { setTimeout as sleep } from 'node:timers/promises'
import { spawnBroker } from './broker-process.ts'
import { type Lease, takeLease } from './lease.ts'
import { type BrokerRecord, identityOf, readRecord, type StartRequest } from './protocol.ts'

/** How long another process may keep the directory locked without granting a lease. It covers a graceful shutdown. */
const LOCKED_MS_MAX = 60_000
const RETRY_MS = 100

export interface Attachment {
  readonly record: BrokerRecord
  readonly lease: Lease
  /** Resolves to the broker's signal or exit code. Null if another process has spawned the broker. */
  readonly exited: Promise<string> | null
}

/** Rejects with a message for the developer. `cancelled` shuts down a broker that is still starting. */
export async function attach(request: StartRequest, cancelled: AbortSignal): Promise<Attachment> {
  const { dataDir } = request
  const startedMs = performance.now()
  for (;;) {
    const running = await leaseOfRunningBroker(dataDir)
    if (running !== null) return { ...running, exited: null }
    cancelled.throwIfAborted()
    const { response, release, exited } = spawnBroker(request)
    cancelled.addEventListener('abort', release)
    const result = await response
    const started = result.kind === 'ready' ? await leaseOfRunningBroker(dataDir) : null
    cancelled.removeEventListener('abort', release)
    release()
    if (started !== null) return { ...started, exited }
    if (result.kind === 'failed') throw new Error(result.message)
    if (result.kind === 'ready') throw new Error("the broker's process has started, but does not respond")
    if (performance.now() - startedMs > LOCKED_MS_MAX) {
      const holder = `${dataDir} is in use by ${result.holder}, which has not responded for ${LOCKED_MS_MAX / 1000} s`
      throw new Error(`${holder}: stop that process, or choose another dataDir`)
    }
    await sleep(RETRY_MS)
  }
}

async function leaseOfRunningBroker(dataDir: string): Promise<Omit<Attachment, 'exited'> | null> {
  const record = readRecord(dataDir)
  // Another program may have the lease port of a broker that has exited.
  if (record?.directory === undefined || record.directory !== identityOf(dataDir) || !isRunning(record.pid)) return null
  const lease = await takeLease(record.lease)
  return lease && { record, lease }
}

function isRunning(pid: number): boolean {
  try {
    return process.kill(pid, 0)
  } catch {
    return false
  }
}
