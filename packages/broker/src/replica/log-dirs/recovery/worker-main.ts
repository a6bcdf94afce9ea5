// The worker thread that checks logs one at a time after an unclean shutdown.
import { parentPort, workerData } from 'node:worker_threads'
import { assert, DiskError } from '@streambus/base'
import { nodeClock, nodeDisk } from '@streambus/base/node'
import { checkLog, type LogReporter, SILENT_LOG_REPORTER } from '@streambus/storage-log'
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
const checkpointResult = new Int32Array((workerData as CheckThreadData).lowered)

function send(message: CheckMessage): void {
  port.postMessage(message)
}

/** Asks the main thread, which owns the checkpoints, to lower the recovery point before the log is modified. */
function lowerRecoveryPoint(path: string, offset: number): void {
  Atomics.store(checkpointResult, 0, 0)
  send({ kind: 'lower', offset })
  Atomics.wait(checkpointResult, 0, 0)
  if (Atomics.load(checkpointResult, 0) === LOWERED) return
  const message = `the checkpoint of ${path} was not written`
  throw new DiskError({ code: 'EIO', operation: 'checkpoint', path, message })
}

const reporterMethods = Object.keys(SILENT_LOG_REPORTER) as (keyof LogReporter)[]
const reporter = Object.fromEntries(
  reporterMethods.map(name => [
    name,
    (...args: unknown[]) => send({ kind: 'reporter', call: { name, args } } as CheckMessage)
  ])
) as unknown as LogReporter

/** Progress is reported in steps of this size, not per batch. */
const PROGRESS_STEP_BYTES = 4 * 1024 * 1024

function progressReporter(): (bytes: number) => void {
  let unreportedBytes = 0
  return bytes => {
    unreportedBytes += bytes
    if (unreportedBytes < PROGRESS_STEP_BYTES) return
    send({ kind: 'checked', bytes: Math.floor(unreportedBytes) })
    unreportedBytes = 0
  }
}

function outcomeOf(log: LogToCheck): CheckOutcome {
  try {
    const checkedLog = checkLog({
      ...log,
      disk: nodeDisk,
      clock: nodeClock,
      // The main thread reports `opened` when it opens the log.
      reporter: { ...reporter, opened() {} },
      cleanStart: false,
      onChecked: progressReporter(),
      lowerRecoveryPoint: offset => lowerRecoveryPoint(log.directory, offset),
      onFatal() {}
    })
    return { kind: 'checked', ...checkedLog }
  } catch (error) {
    return outcomeOfError(error)
  }
}

port.on('message', (log: LogToCheck) => send({ kind: 'ended', outcome: outcomeOf(log) }))
