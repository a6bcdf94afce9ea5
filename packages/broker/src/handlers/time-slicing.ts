// Processes many items of one request in short slices, so that other connections are served in between.
import type { Clock } from '@streambus/base'
import { runSliced, slicedResult, timeSlicer } from '@streambus/base/scheduling'
import { encodeResponseBody, type Input, type MessageCodec } from '@streambus/protocol'
import { EncodedResponse } from './handler.ts'

/** Time budget per event loop turn. */
export const TURN_MS = 5

/** Maps the items in order, and awaits each result before the next: the controller runs one command at a time. */
export async function mapSequentially<T, R>(
  clock: Clock,
  items: Iterable<T>,
  action: (item: T) => R | Promise<R>
): Promise<R[]> {
  const results: R[] = []
  const pause = timeSlicer(clock, TURN_MS)
  for (const item of items) {
    const result = action(item)
    results.push(result instanceof Promise ? await result : result)
    const nextTurn = pause()
    if (nextTurn !== null) await nextTurn
  }
  return results
}

/**
 * Starts `action` for the items in order, over several event loop turns, and then awaits all results. One request may
 * name a very large number of groups, and must not delay the heartbeats of other clients.
 */
export async function mapConcurrently<T, R>(
  clock: Clock,
  items: readonly T[],
  action: (item: T) => R | Promise<R>
): Promise<R[]> {
  const results: (R | Promise<R>)[] = []
  function* work(): Generator<void, void> {
    for (const item of items) {
      const result = action(item)
      results.push(result)
      // A rejection before Promise.all is reached would be unhandled, and would crash the process.
      if (result instanceof Promise) result.catch(() => {})
      yield
    }
  }
  await runSliced(clock, work(), TURN_MS)
  return Promise.all(results)
}

/** Encodes a response in time slices. With thousands of topics, encoding takes as long as building it. */
export async function encodeSliced<Res>(
  clock: Clock,
  { response }: { readonly response: MessageCodec<Res> },
  version: number,
  body: Input<Res>
): Promise<EncodedResponse<Input<Res>>> {
  return new EncodedResponse(body, await slicedResult(clock, encodeResponseBody(response, version, body), TURN_MS))
}

export function* batchesOf<T>(items: readonly T[], size: number): Generator<readonly T[], void> {
  for (let start = 0; start < items.length; start += size) yield items.slice(start, start + size)
}
