// Opens the object store that a URL names.
import { nodeClock } from '@streambus/base/node'
import type { OpenStore } from './object-store.ts'
import { FileStore } from './stores/file-store.ts'
import { parseStoreUrl } from './stores/store-url.ts'

export { canonicalStoreUrl } from './stores/store-url.ts'

export const openStore: OpenStore = async (url, options) => {
  const location = parseStoreUrl(url)
  if (location.kind === 'file') return new FileStore(location, { ...options, clock: nodeClock })
  const { openS3Store } = await import('./stores/s3-store.ts')
  return openS3Store(location, { ...options, clock: nodeClock, env: process.env })
}
