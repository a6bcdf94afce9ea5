// Opens the object store that a URL names.
import { type OpenStore, StoreError } from './object-store.ts'

export const openStore: OpenStore = url =>
  Promise.reject(new StoreError('misconfigured', `${url} is not a supported store`))
