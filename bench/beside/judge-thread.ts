// The worker thread that sends a small request every 5 ms and records how long each response takes.
import net from 'node:net'
import { createHistogram } from 'node:perf_hooks'
import { parentPort, workerData } from 'node:worker_threads'
import { apiVersionsApi, encodeRequestFrame } from '@streambus/protocol'
import { summary } from '../latency.ts'
import type { Address } from '../wire-socket.ts'

const EVERY_MS = 5

function sendRequests(address: Address): void {
  const port = parentPort
  const frame = Buffer.concat(
    encodeRequestFrame({ api: apiVersionsApi, version: 0, correlationId: 1, clientId: 'judge', body: {} })
  )
  const histogram = createHistogram({ figures: 3 })
  const dueMs: number[] = []
  let responseBytes = 0
  let receivedBytes = 0
  let isOver = false
  // Times at least one request, however short the load was.
  const finishWhenOver = (): void => {
    if (isOver && count > 0 && dueMs.length === 0) port?.postMessage(summary(histogram))
  }
  const socket = net.connect({ ...address, noDelay: true }, () => socket.write(frame))
  socket.on('data', (chunk: Buffer) => {
    if (responseBytes === 0) {
      // All responses have the same length as the first.
      responseBytes = chunk.readInt32BE(0) + 4
      port?.postMessage('ready')
      startMs = performance.now()
      setInterval(send, 1)
      return
    }
    receivedBytes += chunk.length
    for (; receivedBytes >= responseBytes; receivedBytes -= responseBytes) {
      histogram.record(Math.max(1, Math.round((performance.now() - (dueMs.shift() ?? 0)) * 1e6)))
    }
    finishWhenOver()
  })
  let startMs = 0
  let count = 0
  const send = (): void => {
    if (isOver && count > 0) return
    for (const nowMs = performance.now(); startMs + count * EVERY_MS <= nowMs; count++) {
      // Uses the actual send time, so that a late timer in this thread does not count as broker latency.
      dueMs.push(nowMs)
      socket.write(frame)
    }
  }
  port?.on('message', () => {
    isOver = true
    finishWhenOver()
  })
}

sendRequests(workerData as Address)
