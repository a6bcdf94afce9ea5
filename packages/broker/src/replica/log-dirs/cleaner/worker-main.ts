// The worker thread that runs compaction rounds, one for each message.
import { parentPort } from 'node:worker_threads'
import { assert, DiskError } from '@streambus/base'
import { nodeClock, nodeDisk } from '@streambus/base/node'
import { compactLog } from '@streambus/storage-log/compaction'
import { Throttle, type WorkerJob, type WorkerMessage } from './runner.ts'

assert(parentPort !== null, 'this file runs as a worker thread')
const port = parentPort

function send(message: WorkerMessage): void {
  port.postMessage(message)
}

function runRound({ input, bytesPerSecond, stop }: WorkerJob): WorkerMessage {
  const stopFlag = new Int32Array(stop)
  const throttle = new Throttle(nodeClock, bytesPerSecond, delayMs => void Atomics.wait(stopFlag, 0, 0, delayMs))
  try {
    const result = compactLog(input, {
      disk: nodeDisk,
      clock: nodeClock,
      hooks: { throttle: bytes => throttle.spend(bytes), shouldStop: () => Atomics.load(stopFlag, 0) !== 0 },
      onGroup: group => send({ kind: 'group', group })
    })
    return { kind: 'result', result }
  } catch (error) {
    if (!(error instanceof DiskError)) return { kind: 'failed', message: (error as Error).message }
    const { code, operation, path, message } = error
    return { kind: 'disk-error', error: { code, operation, path, message } }
  }
}

port.on('message', (job: WorkerJob | null) => (job === null ? port.close() : send(runRound(job))))
