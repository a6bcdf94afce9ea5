// Downloads byte ranges in parallel, and yields them in order.

/** The limits of the downloads that wait for one reader. A single larger download is allowed. */
const AHEAD_BYTES = 32 * 1024 * 1024
const AHEAD_REQUESTS = 8

export interface Download {
  readonly bytes: number
  readonly start: () => Promise<Buffer>
}

export async function* prefetch(downloads: Iterable<Download> | AsyncIterable<Download>): AsyncGenerator<Buffer, void> {
  const pending: { readonly bytes: number; readonly result: Promise<Buffer> }[] = []
  const bytesAhead = (): number => pending.slice(1).reduce((sum, { bytes }) => sum + bytes, 0)
  for await (const { bytes, start } of downloads) {
    const result = start()
    // Avoid an unhandled rejection if the reader stops before it awaits this download.
    result.catch(() => {})
    pending.push({ bytes, result })
    while (pending.length > AHEAD_REQUESTS || bytesAhead() >= AHEAD_BYTES)
      for (const oldest of pending.splice(0, 1)) yield await oldest.result
  }
  for (let next = pending.shift(); next !== undefined; next = pending.shift()) yield await next.result
}
