// Implements --watch: refreshes a command's output until Ctrl-C.

import { Writable } from 'node:stream'
import { formatTimestamp } from '@streambus/admin/format'
import type { ClusterClient } from '@streambus/wire-client'
import { withCluster } from './cluster.ts'
import type { Call } from './io.ts'
import { requireTerminal, watch } from './output/watch.ts'
import { Sink } from './sink.ts'
import { UsageError } from './usage-error.ts'

export interface WatchOptions {
  readonly watch?: boolean
  /** Milliseconds. */
  readonly interval?: number
}

const INTERVAL_MS = 2000

/** Whether --watch is given. Throws UsageError for conflicting options. */
export function isWatching({ io, options }: Call<WatchOptions>): boolean {
  if (options.interval !== undefined && !options.watch) {
    throw new UsageError('--interval requires --watch')
  }
  if (options.watch !== true) return false
  requireTerminal(io, options.json === true)
  return true
}

/** Redraws `frame` under a title line until interrupted. */
export async function watchCluster(
  call: Call<WatchOptions>,
  { what, frame }: { readonly what: string; readonly frame: (cluster: ClusterClient) => Promise<readonly string[]> }
): Promise<void> {
  const { io, options } = call
  const intervalMs = options.interval ?? INTERVAL_MS
  const stop = Promise.withResolvers<void>()
  let isStopped = false
  const watching = withCluster(
    call,
    cluster =>
      watch({
        io,
        intervalMs,
        frame: async () => {
          const lines = await frame(cluster)
          const now = formatTimestamp(io.clock.wallMs())
          return [`${now}  Ctrl-C to exit; every ${intervalMs} ms: ${what}`, '', ...lines]
        },
        abort() {
          isStopped = true
          stop.resolve()
          void cluster.destroy()
        }
      }),
    () => isStopped
  )
  // An interrupt must not wait for an unresponsive broker.
  await Promise.race([watching, stop.promise])
}

/** A sink with the width of another one, but without terminal styles. */
class Page extends Sink {
  readonly #like: Sink

  constructor(stream: Writable, like: Sink) {
    super(stream)
    this.#like = like
  }

  override get size(): Sink['size'] {
    return this.#like.size
  }
}

/** What `print` prints, line by line, without styles, as wide as `like`. */
export function printedLines(like: Sink, print: (sink: Sink) => void): string[] {
  const chunks: string[] = []
  const stream = new Writable({
    write(chunk: Buffer, _encoding, done) {
      chunks.push(chunk.toString())
      done()
    }
  })
  print(new Page(stream, like))
  return chunks.join('').replace(/\n$/, '').split('\n')
}
