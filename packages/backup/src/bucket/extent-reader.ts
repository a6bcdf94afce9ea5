// Downloads extents (byte ranges of one partition's batches in a pack object) in parallel and ahead of their use.
// Adjacent extents share a request.
import { crc32 } from 'node:zlib'
import type { StoreError } from '@streambus/tiered-storage'
import { type Extent, type ObjectStore, readExtent } from '@streambus/tiered-storage'
import { asCorruption, forEachParallel } from './store-access.ts'

/** Extents are downloaded in windows of this size, or of one larger extent. At most two windows are in memory. */
const WINDOW_BYTES = 64 * 1024 * 1024
const REQUEST_BYTES = 8 * 1024 * 1024
/** Downloading this many unwanted bytes between two extents is cheaper than another request. */
const GAP_BYTES = 512 * 1024

interface Download {
  readonly extent: Extent
  readonly bytes: Buffer
  /** The error of a request for a part of the extent. */
  corruption: StoreError | null
}

/** `target` is the part of the download's buffer that begins at `position` of the pack. */
interface Part {
  readonly download: Download
  readonly position: number
  readonly target: Buffer
}

interface Request {
  readonly key: string
  readonly start: number
  end: number
  readonly parts: Part[]
}

/**
 * Yields the bytes of each extent in order, or the StoreError that says why it is missing or corrupt. Throws any other
 * StoreError.
 */
export async function* readExtents(
  store: ObjectStore,
  extents: readonly Extent[],
  windowBytes = WINDOW_BYTES
): AsyncGenerator<Buffer | StoreError, void> {
  const windows = windowsOf(extents, windowBytes)
  const start = (): Promise<Download[]> => {
    const downloading = download(store, windows.shift() ?? [])
    // The caller may stop before it awaits this window.
    downloading.catch(() => {})
    return downloading
  }
  let next = start()
  for (let window = await next; window.length > 0; window = await next) {
    next = start()
    for (const each of window) yield await checked(store, each)
  }
}

function windowsOf(extents: readonly Extent[], windowBytes: number): Extent[][] {
  const windows: Extent[][] = []
  let freeBytes = -1
  for (const extent of extents) {
    if (extent.length > freeBytes) {
      windows.push([])
      freeBytes = windowBytes
    }
    windows.at(-1)?.push(extent)
    freeBytes -= extent.length
  }
  return windows
}

async function download(store: ObjectStore, extents: readonly Extent[]): Promise<Download[]> {
  const downloads = extents.map(
    (extent): Download => ({ extent, bytes: Buffer.alloc(extent.length), corruption: null })
  )
  const requests = [...Map.groupBy(downloads, ({ extent }) => extent.key)].flatMap(([key, inPack]) =>
    requestsOf(key, inPack.flatMap(partsOf))
  )
  await forEachParallel(requests, async ({ key, start, end, parts }) => {
    const result = await store.get(key, { start, length: end - start }).catch(asCorruption)
    for (const part of parts) {
      if (Buffer.isBuffer(result)) result.copy(part.target, 0, part.position - start)
      else part.download.corruption = result
    }
  })
  return downloads
}

/** A large extent takes several requests, which run in parallel. */
function partsOf(planned: Download): Part[] {
  const { extent, bytes } = planned
  const parts: Part[] = []
  for (let at = 0; at < bytes.length; at += REQUEST_BYTES)
    parts.push({ download: planned, position: extent.position + at, target: bytes.subarray(at, at + REQUEST_BYTES) })
  return parts
}

function requestsOf(key: string, parts: readonly Part[]): Request[] {
  const requests: Request[] = []
  for (const part of parts.toSorted((a, b) => a.position - b.position)) {
    const end = part.position + part.target.length
    const last = requests.at(-1)
    if (last === undefined || part.position - last.end > GAP_BYTES || end - last.start > REQUEST_BYTES)
      requests.push({ key, start: part.position, end, parts: [part] })
    else {
      last.end = Math.max(last.end, end)
      last.parts.push(part)
    }
  }
  return requests
}

/** A second request rules out a corrupt response, and a pack that is truncated only after the extent. */
async function checked(store: ObjectStore, { extent, bytes, corruption }: Download): Promise<Buffer | StoreError> {
  if (corruption?.kind === 'not-found') return corruption
  if (corruption === null && crc32(bytes) === extent.crc) return bytes
  return readExtent(store, extent).catch(asCorruption)
}
