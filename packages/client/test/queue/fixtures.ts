// What the tests of `streambus/queue` share.
import { onTestFinished } from 'vitest'
import { type ConfigResource, describeConfigs, setConfigs } from '../../src/admin/configs.ts'
import { withClient } from '../../src/connect.ts'
import { Queue, type QueueOptions } from '../../src/queue/index.ts'

let count = 0

export function uniqueName(): string {
  return `jobs-${++count}`
}

/** A queue that is closed after the test, and the errors that it has reported. */
export function openQueue<Data = unknown>(options: QueueOptions<Data>, name = uniqueName()) {
  const errors: Error[] = []
  const queue = new Queue<Data>(name, { onError: error => errors.push(error), ...options })
  onTestFinished(() => queue.close({ timeout: 0 }))
  return { queue, errors, name }
}

export function range(length: number): number[] {
  return Array.from({ length }, (_, index) => index)
}

/** Rejects with the signal's reason. */
export async function untilAborted(signal: AbortSignal): Promise<never> {
  signal.throwIfAborted()
  return new Promise((_, reject) => signal.addEventListener('abort', () => reject(signal.reason)))
}

/** The resource's config overrides, without inherited defaults. */
export function ownConfigs(bootstrap: string, resource: ConfigResource): Promise<Record<string, string | null>> {
  return withClient({ bootstrap, clientId: 'test' }, async cluster => {
    const own = [...(await describeConfigs(await cluster.any(), resource))].filter(([, { isOwn }]) => isOwn)
    return Object.fromEntries(own.map(([name, { value }]) => [name, value]))
  })
}

export function configure(bootstrap: string, resource: ConfigResource, values: Record<string, string>): Promise<void> {
  return withClient({ bootstrap, clientId: 'test' }, async cluster =>
    setConfigs(await cluster.any(), resource, new Map(Object.entries(values)))
  )
}
