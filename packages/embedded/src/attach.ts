// Takes a lease on the broker of a data directory, and starts that broker if none is running.
import { setTimeout as sleep } from 'node:timers/promises'
import { type BrokerProcess, spawnBroker } from './broker-process.ts'
import { type Lease, takeLease } from './lease.ts'
import { type BrokerRecord, identityOf, readRecord, type StartRequest } from './protocol.ts'

/** How long a broker may neither grant a lease nor exit. It covers a graceful shutdown. */
export const UNRESPONSIVE_MS_MAX = 60_000
const RETRY_MS = 100

export interface Attachment {
  readonly record: BrokerRecord
  readonly lease: Lease
  /** Resolves to the broker's signal or exit code. Null if another call has spawned the broker. */
  readonly exited: Promise<string> | null
}

/** Rejects with a message for the developer. `cancelled` shuts down a broker that is still starting. */
export async function attach(request: StartRequest, cancelled: AbortSignal): Promise<Attachment> {
  const { dataDir } = request
  let child: BrokerProcess | undefined
  let holder = ''
  let deadlineMs = Number.POSITIVE_INFINITY
  try {
    for (;;) {
      const running = await leaseOfRunningBroker(dataDir)
      if (running !== null) return { ...running, exited: child?.pid === running.record.pid ? child.exited : null }
      cancelled.throwIfAborted()
      if (performance.now() > deadlineMs) {
        const problem = `${dataDir} is in use by ${holder}, which has not responded for ${UNRESPONSIVE_MS_MAX / 1000} s`
        throw new Error(`${problem}: stop the application that uses it, or end that process with kill -9`)
      }
      if (child !== undefined) await sleep(RETRY_MS)
      // A running child has only missed the handshake, for example because this process was busy.
      if (child?.isRunning()) continue
      child = spawnBroker(request, cancelled)
      const response = await child.response
      if (response.kind === 'failed') throw new Error(response.message)
      holder = response.kind === 'locked' ? response.holder : `process ${child.pid}`
      deadlineMs = Math.min(deadlineMs, performance.now() + UNRESPONSIVE_MS_MAX)
    }
  } finally {
    child?.release()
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
