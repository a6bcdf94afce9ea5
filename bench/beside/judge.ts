// Measures how long a small client waits for responses while another load runs on the same broker.
import { Worker } from 'node:worker_threads'
import type { Latency } from '../latency.ts'
import type { Address } from '../wire-socket.ts'

/** Measures the client's latency during `work`. The client keeps sending while it waits (no coordinated omission). */
export async function latencyDuring(address: Address, work: () => Promise<void>): Promise<Latency> {
  const worker = new Worker(new URL('./judge-thread.ts', import.meta.url), { workerData: address })
  const messages: unknown[] = []
  const next = async (): Promise<unknown> => {
    while (messages.length === 0) {
      await new Promise<void>((resolve, reject) => {
        worker.once('message', message => resolve(void messages.push(message)))
        worker.once('error', reject)
      })
    }
    return messages.shift()
  }
  try {
    await next()
    await work()
    worker.postMessage('end')
    return (await next()) as Latency
  } finally {
    await worker.terminate()
  }
}
