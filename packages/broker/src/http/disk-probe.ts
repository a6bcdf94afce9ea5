// Tests a log directory for the health check by writing and syncing a small file.
import { type Clock, type Disk, DiskError, type DiskFile } from '@streambus/base'

const FILE = '.health'
const FILE_BYTES = 32
/** A result is cached for this long, so that health requests cannot keep the disk busy. */
const REUSE_MS = 1_000
/** The errors of a full disk. They are ignored here, because the free space check reports it. */
const SHORTAGE = new Set(['ENOSPC', 'EDQUOT'])

interface Place {
  file: DiskFile | null
  /** The test write in flight. */
  running: Promise<DiskError | null> | null
  startedMs: number
  last: { readonly error: DiskError | null; readonly endedMs: number } | null
}

/**
 * Makes a small durable write in a log directory. On an idle broker, nothing else would detect a failed device. Each
 * directory has at most one write in flight: writing to a page under writeback on a hung device would block the event
 * loop.
 */
export class DiskProbe {
  readonly #disk: Disk
  readonly #clock: Clock
  readonly #places = new Map<string, Place>()
  #isClosed = false

  constructor(disk: Disk, clock: Clock) {
    this.#disk = disk
    this.#clock = clock
  }

  /** Resolves with null when the write is durable, or with the error. Never resolves if the device hangs. */
  probe(directory: string): Promise<DiskError | null> {
    if (this.#isClosed) return Promise.resolve(null)
    const place = this.#placeOf(directory)
    if (place.running !== null) return place.running
    const nowMs = this.#clock.monotonicMs()
    if (place.last !== null && nowMs - place.last.endedMs < REUSE_MS) return Promise.resolve(place.last.error)
    place.startedMs = nowMs
    place.running = this.#write(directory, place).then(error => this.#ended(place, error))
    return place.running
  }

  /** The age of the directory's test write in flight; 0 if there is none. */
  runningMs(directory: string, nowMs: number): number {
    const place = this.#places.get(directory)
    return place === undefined || place.running === null ? 0 : nowMs - place.startedMs
  }

  /** Stops probing. A file with an fsync in flight is closed when the fsync completes. */
  close(): void {
    this.#isClosed = true
    for (const place of this.#places.values()) if (place.running === null) closeFile(place)
  }

  #placeOf(directory: string): Place {
    const place = this.#places.get(directory) ?? { file: null, running: null, startedMs: 0, last: null }
    this.#places.set(directory, place)
    return place
  }

  async #write(directory: string, place: Place): Promise<DiskError | null> {
    const { promise, resolve } = Promise.withResolvers<DiskError | null>()
    try {
      place.file ??= this.#disk.open(`${directory}/${FILE}`, { create: true })
      // Overwrites the same bytes each time, so the file never grows.
      const text = new Date(this.#clock.wallMs()).toISOString()
      place.file.write([Buffer.from(`${text.padEnd(FILE_BYTES - 1)}\n`)], 0)
      place.file.sync(resolve)
    } catch (error) {
      if (!(error instanceof DiskError)) throw error
      return error
    }
    return promise
  }

  #ended(place: Place, error: DiskError | null): DiskError | null {
    const relevant = error !== null && SHORTAGE.has(error.code) ? null : error
    place.running = null
    place.last = { error: relevant, endedMs: this.#clock.monotonicMs() }
    if (error !== null || this.#isClosed) closeFile(place)
    return relevant
  }
}

function closeFile(place: Place): void {
  const { file } = place
  place.file = null
  try {
    file?.close()
  } catch (error) {
    if (!(error instanceof DiskError)) throw error
  }
}
