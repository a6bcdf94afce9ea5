// Responds with a page of records and the position after them.
import { HttpError } from '../http-error.ts'
import { PAGE_BYTES_MAX } from '../limits.ts'
import type { ChunkRecord } from './chunk.ts'
import type { Reader } from './reader.ts'

/** A page of one key ends after this time, although the rest of the topic may have more records. */
const SCAN_MS_MAX = 1000

export interface PageOptions {
  readonly limit: number
  readonly waitMs: number
}

/** Rejects with HttpError. */
export async function sendPage(reader: Reader, { limit, waitMs }: PageOptions): Promise<void> {
  const { cursor, request, host } = reader
  const startedMs = host.clock.monotonicMs()
  const { sender, output } = request.responder
  let recordCount = 0
  const hasRoom = (): boolean => recordCount < limit && sender.hasRoom(PAGE_BYTES_MAX)
  const accept = ({ json }: ChunkRecord): boolean => {
    if (recordCount++ > 0) sender.add(',')
    sender.add(json)
    return hasRoom()
  }
  sender.add('{"records":[')
  if (waitMs > 0) cursor.follow(reader.wake)
  try {
    while (hasRoom() && !reader.isDone && reader.throttleMs <= 0) {
      const elapsedMs = host.clock.monotonicMs() - startedMs
      const remainingMs = recordCount === 0 ? waitMs - elapsedMs : 0
      if (remainingMs > 0) reader.checkIfDue()
      // A page must not wait for memory while it holds some.
      if (recordCount > 0 && output.isContended) break
      if (cursor.isDue && (elapsedMs < SCAN_MS_MAX || remainingMs > 0)) await reader.take(accept)
      else if (remainingMs > 0) await reader.wait(remainingMs)
      else break
    }
  } catch (error) {
    // The records before the problem are valid, and the next request reports it.
    if (!(error instanceof HttpError) || recordCount === 0) throw error
  }
  reader.checkAccess()
  const { outage } = cursor
  if (outage !== null && recordCount === 0) throw outage
  const fields = JSON.stringify({ next: cursor.position, ...reader.status() })
  sender.add(`],${fields.slice(1)}\n`)
  reader.sent(recordCount, sender.byteLength)
  request.responder.sendCollected(200)
}
