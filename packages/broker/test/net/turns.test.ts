import { expect, test } from 'vitest'
import type { ExecuteRequest } from '../../src/net/pipeline/exchange.ts'
import { RequestClock } from '../../src/net/pipeline/request-clock.ts'
import { connect, frame, listen } from './listening.ts'

/** Each request takes a millisecond. */
function working() {
  let nowMs = 0
  const clock = new RequestClock({ monotonicMs: () => nowMs }, true)
  const executed: string[] = []
  const execute: ExecuteRequest = (bytes, _peer, exchange) => {
    nowMs += 1
    clock.read()
    executed.push(bytes.toString())
    exchange.respond([frame(bytes)])
  }
  return { clock, executed, execute }
}

test('a busy client does not starve another, and both get all responses', async () => {
  const { clock, executed, execute } = working()
  const { port } = await listen(execute, { inFlightMax: 10_000 }, clock)
  const busy = await connect(port)
  const small = await connect(port)
  const requests = Array.from({ length: 5_000 }, (_, i) => `request ${i}`)
  busy.socket.write(Buffer.concat(requests.map(frame)))
  while (executed.length === 0) await new Promise(setImmediate)
  expect(executed.length).toBeLessThan(10)
  small.socket.write(frame('small'))
  await small.received(1)
  expect(executed.length).toBeLessThan(1_000)
  expect((await busy.received(5_000)).map(String)).toEqual(requests)
})
