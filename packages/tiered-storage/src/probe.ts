// Checks that a store supports and permits every request that a cluster needs.
import { PROBES_PREFIX } from './keys.ts'
import { type ObjectStore, StoreError } from './object-store.ts'

const CONTENT = Buffer.from('StreamBus checks its access to the store with this object, and then deletes it.\n')
const RANGE = { start: 10, length: 6 }

/**
 * Tests each store operation on an object called `name`, and rejects with a StoreError that names the failed step.
 * Concurrent calls need different names. Sequential calls should reuse one, so that failures do not accumulate objects.
 */
export async function probeStore(store: ObjectStore, name: string): Promise<void> {
  const key = `${PROBES_PREFIX}${name}`
  const step = async (title: string, isCorrect: () => Promise<boolean>): Promise<void> => {
    const failureText = `the ${title} check failed`
    const isPassed = await isCorrect().catch((cause: StoreError) => {
      throw new StoreError(cause.kind, `${failureText}: ${cause.message}`, { cause })
    })
    const remedy = 'The store must be compatible with S3 and strongly consistent; bypass any caching proxy'
    if (!isPassed)
      throw new StoreError('misconfigured', `${failureText}: ${store.url} returned a wrong result. ${remedy}`)
  }
  await step('put', () => store.put(key, [CONTENT]).then(() => true))
  await step('get', async () => CONTENT.equals(await store.get(key)))
  const part = CONTENT.subarray(RANGE.start, RANGE.start + RANGE.length)
  await step('range', async () => part.equals(await store.get(key, RANGE)))
  await step('conditional put', () => failsWith('exists', store.put(key, [CONTENT], { ifAbsent: true })))
  await step('list', async () => {
    for await (const object of store.list(PROBES_PREFIX))
      if (object.key === key) return object.sizeBytes === CONTENT.length
    return false
  })
  await step('delete', () => store.delete([key]).then(() => failsWith('not-found', store.get(key))))
}

async function failsWith(kind: StoreError['kind'], request: Promise<unknown>): Promise<boolean> {
  try {
    await request
    return false
  } catch (error) {
    if (error instanceof StoreError && error.kind === kind) return true
    throw error
  }
}
