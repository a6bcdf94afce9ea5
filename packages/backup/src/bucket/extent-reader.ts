// Prefetches extents (byte ranges of one partition's batches in a backup object) in parallel.
// Adjacent extents share a request.
import { crc32 } from 'node:zlib'
import type { StoreError } from '@streambus/tiered-storage'
import { type Extent, type ObjectStore, readExtent } from '@streambus/tiered-storage'
import { asCorruption, forEachParallel } from './store-access.ts'

/**
 * The bytes of extents downloaded together as one window; a larger extent gets a window of its own. At most two windows
 * are in memory.
 */
const WINDOW_BYTES = 64 * 1024 * 1024
const REQUEST_BYTES = 8 * 1024 * 1024
/** Downloading this many unwanted bytes between two extents is cheaper than another request. */
const GAP_BYTES = 512 * 1024

interface Download {
  readonly extent: Extent
  readonly bytes: Buffer
  /** The error from downloading any part of the extent, or null. */
  corruption: StoreError | null
}

/** One byte range of an extent. `target` receives the object's bytes from `position` on. */
interface ExtentPart {
  readonly download: Download
  readonly position: number
  readonly target: Buffer
}

interface RangeRequest {
  readonly key: string
  readonly start: number
  end: number
  readonly parts: ExtentPart[]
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
    const windowDownload = download(store, windows.shift() ?? [])
    // Avoid an unhandled rejection if the caller stops before it awaits this download.
    windowDownload.catch(() => {})
    return windowDownload
  }
  let nextWindow = start()
  for (let window = await nextWindow; window.length > 0; window = await nextWindow) {
    nextWindow = start()
    for (const each of window) yield await verifiedBytes(store, each)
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
  const requests = [...Map.groupBy(downloads, ({ extent }) => extent.key)].flatMap(([key, objectDownloads]) =>
    requestsOf(key, objectDownloads.flatMap(partsOf))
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
function partsOf(extentDownload: Download): ExtentPart[] {
  const { extent, bytes } = extentDownload
  const parts: ExtentPart[] = []
  for (let offset = 0; offset < bytes.length; offset += REQUEST_BYTES)
    parts.push({
      download: extentDownload,
      position: extent.position + offset,
      target: bytes.subarray(offset, offset + REQUEST_BYTES)
    })
  return parts
}

function requestsOf(key: string, parts: readonly ExtentPart[]): RangeRequest[] {
  const requests: RangeRequest[] = []
  for (const part of parts.toSorted((a, b) => a.position - b.position)) {
    const end = part.position + part.target.length
    const lastRequest = requests.at(-1)
    if (
      lastRequest === undefined ||
      part.position - lastRequest.end > GAP_BYTES ||
      end - lastRequest.start > REQUEST_BYTES
    )
      requests.push({ key, start: part.position, end, parts: [part] })
    else {
      lastRequest.end = Math.max(lastRequest.end, end)
      lastRequest.parts.push(part)
    }
  }
  return requests
}

/**
 * Verifies an extent's CRC. On failure, downloads the extent again in a request of its own: the first response may have
 * been corrupted in transit, or may have failed because the object is truncated beyond this extent.
 */
async function verifiedBytes(
  store: ObjectStore,
  { extent, bytes, corruption }: Download
): Promise<Buffer | StoreError> {
  if (corruption?.kind === 'not-found') return corruption
  if (corruption === null && crc32(bytes) === extent.crc) return bytes
  return readExtent(store, extent).catch(asCorruption)
}
