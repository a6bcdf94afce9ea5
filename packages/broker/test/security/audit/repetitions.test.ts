import { ManualClock } from '@streambus/testkit'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import type { AuditFields } from '../../../src/security/audit/chain.ts'
import { EventAggregator } from '../../../src/security/audit/repetitions.ts'
import { strictTasks } from '../../strict-tasks.ts'

const MINUTE_MS = 60_000

function setup(limits = { distinctMax: 20, perGroupMax: 5 }) {
  const clock = new ManualClock()
  const lines: AuditFields[] = []
  const repetitions = new EventAggregator(
    (event, _outcome, fields) => lines.push({ event, ...fields }),
    strictTasks(clock),
    limits
  )
  const attempt = (host: string, name: string, user: string | null = null): void =>
    repetitions.record('login', 'denied', { common: { host }, own: { name }, id: { id: 1 }, user })
  return { clock, lines, repetitions, attempt }
}

test('the first occurrence is logged immediately, and repetitions are summarized each minute and on flush', () => {
  const { clock, lines, repetitions, attempt } = setup()
  for (let i = 0; i < 1_000; i++) attempt('a', 'ann')
  const first = { event: 'login', host: 'a', name: 'ann', id: 1 }
  expect(lines).toEqual([first])
  clock.advance(MINUTE_MS)
  expect(lines).toEqual([first, { ...first, repeated: 999 }])
  attempt('a', 'ann')
  clock.advance(MINUTE_MS)
  attempt('a', 'ann')
  repetitions.flush()
  expect(lines.slice(2)).toEqual([
    { ...first, repeated: 1 },
    { ...first, repeated: 1 }
  ])
  expect(clock.timerCount).toBe(0)
})

test('thousands of usernames or addresses produce few lines, and every attempt is counted', () => {
  const { clock, lines, attempt } = setup()
  for (let i = 0; i < 5_000; i++) attempt('a', `name ${i}`)
  for (let i = 0; i < 5_000; i++) attempt(`host ${i}`, 'x')
  clock.advance(MINUTE_MS)
  expect(lines.filter(({ host, repeated }) => host === 'a' && repeated === undefined)).toHaveLength(5)
  expect(lines).toContainEqual({ event: 'login', host: 'a', repeated: 4_995 })
  expect(lines.length).toBeLessThanOrEqual(41)
  expect(lines.reduce((sum, { repeated = 1 }) => sum + Number(repeated), 0)).toBe(10_000)
})

test('an existing user is logged even during a flood of unknown names', () => {
  const { lines, attempt } = setup()
  for (let i = 0; i < 5_000; i++) attempt('a', `name ${i}`)
  for (let i = 0; i < 10; i++) attempt('a', 'admin', 'admin')
  expect(lines.filter(({ name }) => name === 'admin')).toHaveLength(1)
})

test('alternating events are summarized in the order of their last occurrence', () => {
  const { clock, lines, attempt } = setup()
  for (const name of ['on', 'off', 'on', 'off', 'on']) attempt('a', name)
  clock.advance(MINUTE_MS)
  expect(lines.map(({ name }) => name)).toEqual(['on', 'off', 'off', 'on'])
})

test('every occurrence is logged or counted, and nothing is retained after a quiet period', async () => {
  const step = fc.record({ host: fc.nat(6), name: fc.nat(6), isUser: fc.boolean(), waitMs: fc.nat(MINUTE_MS) })
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 60 }), steps => {
      const { clock, lines, attempt } = setup({ distinctMax: 4, perGroupMax: 2 })
      for (const { host, name, isUser, waitMs } of steps) {
        attempt(`${host}`, `${name}`, isUser ? `${name}` : null)
        clock.advance(waitMs)
      }
      clock.advance(3 * MINUTE_MS)
      expect(lines.reduce((sum, { repeated = 1 }) => sum + Number(repeated), 0)).toBe(steps.length)
      expect(clock.timerCount).toBe(0)
    })
  )
})
