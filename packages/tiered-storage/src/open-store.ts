// Opens the object store that a URL names.
import { nodeClock } from '@streambus/base/node'
import { type OpenStore, StoreError } from './object-store.ts'
import { FileStore } from './stores/file-store.ts'
import { parseStoreUrl } from './stores/store-url.ts'

export { canonicalStoreUrl } from './stores/store-url.ts'

export const openStore: OpenStore = async (url, options) => {
  const location = parseStoreUrl(url)
  if (location.kind === 'file') return new FileStore(location, { ...options, clock: nodeClock })
  throw new StoreError('misconfigured', `${location.url} is not a supported store`)
}
