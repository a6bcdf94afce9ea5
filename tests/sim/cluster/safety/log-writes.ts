// Records the header of every appended batch. The oracle must not read the logs themselves: a read verifies checksums
// and opens files, which would change what the broker does next.
import { HEADER_BYTES, walkBatches } from '@streambus/protocol/records'
import { Log } from '@streambus/storage-log'
import { ReplicaOpener } from '../parts.ts'

/** An `append` moved the log end from `fromOffset` to `untilOffset`. A `reset` emptied the log. */
export type LogWrite =
  | { readonly kind: 'append'; readonly fromOffset: number; readonly untilOffset: number; readonly headers: Buffer[] }
  | { readonly kind: 'reset' }

const NONE: readonly LogWrite[] = []
const writes = new WeakMap<Log, LogWrite[]>()

/** The writes since the last call. */
export function takeWrites(log: Log): readonly LogWrite[] {
  const taken = writes.get(log)
  if (taken === undefined) return NONE
  writes.delete(log)
  return taken
}

function recordWrite(log: Log, write: LogWrite): void {
  const earlier = writes.get(log)
  if (earlier === undefined) writes.set(log, [write])
  else earlier.push(write)
}

/** An append that throws may have written its first batches. */
function recordAppend<T>(log: Log, batches: Buffer, write: () => T): T {
  const fromOffset = log.logEndOffset
  try {
    return write()
  } finally {
    const headers: Buffer[] = []
    walkBatches(batches, at => void headers.push(Buffer.from(batches.subarray(at, at + HEADER_BYTES))))
    if (log.logEndOffset > fromOffset)
      recordWrite(log, { kind: 'append', fromOffset, untilOffset: log.logEndOffset, headers })
  }
}

// oxlint-disable-next-line unbound-method -- each is applied to its log below
const { append, appendAsFollower, restartAt } = Log.prototype
Log.prototype.append = function (this: Log, ...args) {
  const [bytes, start, end] = args
  return recordAppend(this, bytes.subarray(start, end), () => append.apply(this, args))
}
Log.prototype.appendAsFollower = function (this: Log, ...args) {
  recordAppend(this, args[0], () => appendAsFollower.apply(this, args))
}
Log.prototype.restartAt = function (this: Log, offset) {
  restartAt.call(this, offset)
  recordWrite(this, { kind: 'reset' })
}

/** The log that a broker process opened last, by partition. */
const lastLogs = new WeakMap<ReplicaOpener, Map<string, Log>>()

// A log can be opened, written and closed within one event. Its successor inherits the writes that the oracle missed.
// oxlint-disable-next-line unbound-method -- it is applied to its opener below
const { open } = ReplicaOpener.prototype
ReplicaOpener.prototype.open = function (this: ReplicaOpener, ...args) {
  const replica = open.apply(this, args)
  const logs = lastLogs.get(this) ?? new Map<string, Log>()
  const key = `${replica.topicId}/${replica.index}`
  const previous = logs.get(key)
  for (const write of previous === undefined ? NONE : takeWrites(previous)) recordWrite(replica.log, write)
  lastLogs.set(this, logs.set(key, replica.log))
  return replica
}
