import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { checkClock, clockSkewMs } from '../../src/doctor/check-clock.ts'
import { admin, DEAD_ADMIN, doctorFacts, HEALTHY } from './facts.ts'

const T0 = Date.parse('2026-01-01T00:00:00Z')

/** The health of a broker whose clock is ahead, requested at T0 + 500 ms without latency. */
function ahead(ms: number) {
  const timestamp = new Date(Math.floor((T0 + 500 + ms) / 1000) * 1000).toISOString()
  return { ...HEALTHY, timestamp, sentMs: T0 + 500, receivedMs: T0 + 500 }
}

describe('the clock', () => {
  it.each([
    [0, 'ok'],
    [9_000, 'ok'],
    [-9_000, 'ok'],
    [15_000, 'warning'],
    [-15_000, 'warning'],
    [70_000, 'failed'],
    [-70_000, 'failed']
  ])('that is ahead by %d ms is %s', (ms, state) => {
    expect(checkClock(doctorFacts({ admin: admin('', '', ahead(ms)) }))).toMatchObject([{ state }])
  })

  it('is reported as ahead or behind', () => {
    expect(checkClock(doctorFacts({ admin: admin('', '', ahead(15_000)) }))[0]?.found).toContain('ahead of')
    expect(checkClock(doctorFacts({ admin: admin('', '', ahead(-15_000)) }))[0]?.found).toContain('behind')
  })

  it('is skipped without an admin port or a timestamp', () => {
    expect(checkClock(doctorFacts())).toMatchObject([{ state: 'skipped' }])
    expect(checkClock(doctorFacts({ admin: DEAD_ADMIN }))).toMatchObject([{ state: 'skipped' }])
    expect(checkClock(doctorFacts({ admin: admin('', '', { ...HEALTHY, timestamp: 'noon' }) }))).toMatchObject([
      { state: 'skipped' }
    ])
  })

  it('skew excludes the request latency and the timestamp resolution', async () => {
    const ms = fc.integer({ min: 0, max: 20_000 })
    await fc.assert(
      fc.property(fc.integer({ min: -100_000, max: 100_000 }), ms, ms, (offset, outboundMs, returnMs) => {
        const sentMs = T0 + 123
        const respondedMs = sentMs + outboundMs
        const timestamp = new Date(Math.floor((respondedMs + offset) / 1000) * 1000).toISOString()
        const skewMs = clockSkewMs({ ...HEALTHY, timestamp, sentMs, receivedMs: respondedMs + returnMs }) ?? Number.NaN
        // The estimate never exceeds the true skew, and is below it by at most the round trip plus the 1 s resolution.
        expect(Math.abs(skewMs)).toBeLessThanOrEqual(Math.abs(offset))
        expect(Math.abs(offset) - Math.abs(skewMs)).toBeLessThanOrEqual(outboundMs + returnMs + 1000)
        if (skewMs !== 0) expect(Math.sign(skewMs)).toBe(Math.sign(offset))
      })
    )
  })

  it('has not jumped if the time passed while the broker was down', () => {
    const off =
      'streambus_retention_clock_behind_seconds 28800\nstreambus_retention_clock_steps_total{direction="off"} 1'
    expect(checkClock(doctorFacts({ admin: admin(off) }))).toMatchObject([
      { state: 'ok' },
      { state: 'ok', found: expect.stringMatching(/was down for 8 h/) }
    ])
    const jumped = `${off}\nstreambus_retention_clock_steps_total{direction="forward"} 1`
    expect(checkClock(doctorFacts({ admin: admin(jumped) }))).toMatchObject([
      { state: 'ok' },
      { state: 'warning', found: expect.stringMatching(/jumped ahead by/) },
      { state: 'warning', found: expect.stringMatching(/stepped 1 times/) }
    ])
  })

  it.each([
    ['streambus_retention_clock_behind_seconds 700', /700 s ahead of the other brokers/],
    ['streambus_retention_clock_steps_total{direction="forward"} 2', /stepped 2 times/],
    ['streambus_invalid_records_total{reason="timestamp"} 4', /4 batches/]
  ])('%s is a warning', (text, found) => {
    expect(checkClock(doctorFacts({ admin: admin(text) }))).toMatchObject([
      { state: 'ok' },
      { state: 'warning', found: expect.stringMatching(found) }
    ])
    expect(checkClock(doctorFacts({ admin: admin(text.replace(/\d+$/, '0')) }))).toHaveLength(1)
  })
})
