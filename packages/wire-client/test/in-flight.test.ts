import { metadataApi } from '@streambus/protocol'
import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { InFlight } from '../src/in-flight.ts'

it('returns a pending request once, null for an abandoned one, and undefined for other ids', async () => {
  const step = fc.tuple(fc.constantFrom('add', 'take', 'abandon'), fc.nat(40))
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 200 }), steps => {
      const inFlight = new InFlight()
      const model = new Map<number, 'waiting' | 'abandoned'>()
      for (const [verb, id] of steps) {
        if (verb === 'add') {
          const next = inFlight.nextCorrelationId()
          expect(model.has(next)).toBe(false)
          inFlight.add(next, { api: metadataApi, version: 0, resolve() {}, reject() {}, timer: null })
          model.set(next, 'waiting')
        } else if (verb === 'take') {
          const taken = inFlight.take(id)
          const state = model.get(id)
          expect(taken === undefined ? undefined : taken === null ? 'abandoned' : 'waiting').toBe(state)
          model.delete(id)
        } else {
          expect(inFlight.markTimedOut(id) !== null).toBe(model.get(id) === 'waiting')
          if (model.has(id)) model.set(id, 'abandoned')
        }
        expect(inFlight.count).toBe(model.size)
        expect(inFlight.waitingCount).toBe([...model.values()].filter(state => state === 'waiting').length)
      }
    })
  )
})

it('rejects only the pending requests when the connection fails', () => {
  const inFlight = new InFlight()
  const rejected: number[] = []
  for (const id of [0, 1]) {
    const reject = (): number => rejected.push(id)
    inFlight.add(inFlight.nextCorrelationId(), {
      api: metadataApi,
      version: 0,
      resolve() {},
      reject,
      timer: null
    })
  }
  inFlight.markTimedOut(0)
  inFlight.failAll(new Error('gone'))
  expect(rejected).toEqual([1])
  expect(inFlight.count).toBe(0)
})
