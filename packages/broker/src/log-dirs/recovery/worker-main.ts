// The worker thread that checks logs one after the other after an unclean stop.
import { parentPort, workerData } from 'node:worker_threads'
import { assert, DiskError } from '@streambus/base'
import { nodeClock, nodeDisk } from '@streambus/base/node'
import { checkLog, type LogProbe, SILENT_LOG_PROBE } from '@streambus/storage-log'
import {
  type CheckMessage,
  type CheckOutcome,
  type CheckThreadData,
  LOWERED,
  type LogToCheck,
  outcomeOfError
} from './check-protocol.ts'

assert(parentPort !== null, 'this file runs as a worker thread')
const port = parentPort
const lowered = new Int32Array((workerData as CheckThreadData).lowered)

function tell(message: CheckMessage): void {
  port.postMessage(message)
}

/** The checkpoints belong to the event loop; they must be lowered before the log is touched. */
function lowerRecoveryPoint(path: string, offset: number): void {
  Atomics.store(lowered, 0, 0)
  tell({ kind: 'lower', offset })
  Atomics.wait(lowered, 0, 0)
  if (Atomics.load(lowered, 0) === LOWERED) return
  throw new DiskError({
    code: 'EIO',
    operation: 'checkpoint',
    path,
    message: `the checkpoint of ${path} was not written`
  })
}

const names = Object.keys(SILENT_LOG_PROBE) as (keyof LogProbe)[]
const probe = Object.fromEntries(
  names.map(name => [name, (...args: unknown[]) => tell({ kind: 'probe', call: { name, args } } as CheckMessage)])
) as unknown as LogProbe

/** In steps that show a second of work, not each batch. */
const STEP_BYTES = 4 * 1024 * 1024

function tellInSteps(): (bytes: number) => void {
  let untold = 0
  return bytes => {
    untold += bytes
    if (untold < STEP_BYTES) return
    tell({ kind: 'checked', bytes: Math.floor(untold) })
    untold = 0
  }
}

function outcomeOf(log: LogToCheck): CheckOutcome {
  try {
    const checked = checkLog({
      ...log,
      disk: nodeDisk,
      clock: nodeClock,
      // Whoever opens it says so.
      probe: { ...probe, opened() {} },
      cleanStart: false,
      onChecked: tellInSteps(),
      lowerRecoveryPoint: offset => lowerRecoveryPoint(log.directory, offset),
      onFatal() {}
    })
    return { kind: 'checked', ...checked }
  } catch (error) {
    const outcome = outcomeOfError(error)
    if (outcome === null) throw error
    return outcome
  }
}

port.on('message', (log: LogToCheck) => tell({ kind: 'ended', outcome: outcomeOf(log) }))
