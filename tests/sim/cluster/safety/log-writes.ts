// Records the header of every batch that a log is given. The oracle must not read the logs themselves: a read verifies
// checksums and opens files, which would change what the broker does next.
import { HEADER_BYTES, walkBatches } from '@streambus/protocol/records'
import { Log } from '@streambus/storage-log'

/** `append`: the log ended at `fromOffset`, and the batches took it to `untilOffset`. `reset`: it was emptied. */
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

function note(log: Log, write: LogWrite): void {
  const earlier = writes.get(log)
  if (earlier === undefined) writes.set(log, [write])
  else earlier.push(write)
}

/** An append that throws may have written its first batches. */
function appending<T>(log: Log, batches: Buffer, write: () => T): T {
  const fromOffset = log.logEndOffset
  try {
    return write()
  } finally {
    const headers: Buffer[] = []
    walkBatches(batches, at => void headers.push(Buffer.from(batches.subarray(at, at + HEADER_BYTES))))
    if (log.logEndOffset > fromOffset) note(log, { kind: 'append', fromOffset, untilOffset: log.logEndOffset, headers })
  }
}

// oxlint-disable-next-line unbound-method -- each is applied to its log below
const { append, appendAsFollower, restartAt } = Log.prototype
Log.prototype.append = function (this: Log, ...args) {
  const [bytes, start, end] = args
  return appending(this, bytes.subarray(start, end), () => append.apply(this, args))
}
Log.prototype.appendAsFollower = function (this: Log, ...args) {
  appending(this, args[0], () => appendAsFollower.apply(this, args))
}
Log.prototype.restartAt = function (this: Log, offset) {
  restartAt.call(this, offset)
  note(this, { kind: 'reset' })
}
