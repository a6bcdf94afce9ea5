// Tests the oracle of the generated incidents on scripted events and diagnoses.
import { expect, test } from 'vitest'
import type { ClientEvent, Finding } from '../oracle.ts'
import { type Plan, planOf } from './plan.ts'
import { type Score, scoreOf } from './score.ts'

const CHANGED_AT = 50
const ENDED_AT = 155
const PLAN: Plan = {
  ...planOf(1),
  name: 'run',
  changed: 'reader',
  change: { target: 'librdkafka-consumer', field: 'config', setting: 'session.timeout.ms', values: [], workload: {} }
}

/** The counts of the events in one second after the change. */
type Effect = (secondsAfter: number) => Readonly<Record<string, number>>
const HEALTHY = { 'writer.acked': 2, 'writer.latency': 5, 'reader.consumed': 2, 'reader.latency': 9 }
const stopsConsuming: Effect = () => ({ 'reader.consumed': 0 })

function incident(cause: string, name: string, title = ''): Finding & { title: string } {
  return { cause, subject: { kind: 'group', name }, title }
}

/** Each incident is open from its time on. */
function score(effect: Effect, incidents: readonly (readonly [at: number, Finding])[] = [], plan = PLAN): Score {
  const seconds = Array.from({ length: ENDED_AT }, (_, at) => at)
  const marks = { deploying: CHANGED_AT, changed: CHANGED_AT, 'reader.created': CHANGED_AT, ended: ENDED_AT }
  const events: ClientEvent[] = seconds.flatMap(at => {
    const counts = { ...HEALTHY, ...(at >= CHANGED_AT && effect(at - CHANGED_AT)) }
    return Object.entries(counts).flatMap(([name, count]) => (count > 0 ? [{ at, name, count }] : []))
  })
  events.push(...Object.entries(marks).map(([name, at]) => ({ at, name, count: 1 })))
  const diagnoses = seconds.map(at => {
    const findings = incidents.filter(([from]) => at >= from).map(([, finding]) => finding)
    return { at, broker: 1, computedAt: String(at), findings }
  })
  return scoreOf(plan, { events, diagnoses })
}

test.each<[string, Effect, string[] | undefined]>([
  ['the pause of a restart', after => (after < 12 ? { 'reader.consumed': 0 } : {}), undefined],
  ['errors that end', after => ({ 'reader.error.X': Number(after < 20) }), undefined],
  ['a latency that stays below a second', () => ({ 'writer.latency': 400 }), undefined],
  ['errors that recur', after => ({ 'reader.error.X': Number(after % 20 === 3) }), ['errors']],
  ['lost writes', () => ({ 'writer.acked': 0, 'reader.consumed': 0 }), ['not acknowledged']],
  ['a stopped consumer', stopsConsuming, ['not consumed']],
  ['late records', () => ({ 'reader.latency': 4_000 }), ['slow delivery']]
])('the symptoms of %s', (_, effect, symptoms) => {
  expect(score(effect).suffering?.symptoms).toEqual(symptoms)
  expect(score(effect).result).toBe(symptoms === undefined ? 'harmless' : 'silent')
})

test.each<[string, [number, Finding][], Score['result']]>([
  ['the group in time', [[110, incident('a', 'run.group')]], 'named'],
  ['the group too late', [[111, incident('a', 'run.group')]], 'silent'],
  ['the group before the change', [[40, incident('a', 'run.group')]], 'silent'],
  ['another run', [[60, incident('a', 'runb.group')]], 'silent'],
  ['the client', [[60, { ...incident('a', ''), clients: [{ client_id: 'run.reader' }] }]], 'named'],
  ['the setting', [[60, incident('a', 'run.events', 'Check session_timeout_ms.')]], 'named'],
  ['a longer setting', [[60, incident('a', 'run.events', 'Check group.min.session.timeout.ms.')]], 'not named'],
  [
    'the other client first',
    [
      [60, incident('a', 'run.writer')],
      [70, incident('b', 'run.group')]
    ],
    'not named'
  ]
])('an incident about %s', (_, incidents, result) => {
  expect(score(stopsConsuming, incidents).result).toBe(result)
})

test('a finding about load is listed separately, and does not excuse silence', () => {
  const overload: Finding = { cause: 'broker-overloaded', subject: { kind: 'broker', name: '1' } }
  expect(score(stopsConsuming, [[60, overload]])).toMatchObject({
    result: 'silent',
    loadCauses: [overload.cause]
  })
})

test('a wait that the setting requires is harmless, unless records stop arriving', () => {
  const plan = { ...PLAN, change: { ...PLAN.change, setting: 'fetch.min.bytes' } }
  expect(score(() => ({ 'reader.latency': 4_000 }), [], plan).result).toBe('harmless')
  expect(score(stopsConsuming, [], plan).result).toBe('silent')
})

test('a value that the library rejects is not staged', () => {
  expect(score(() => ({ 'reader.error._INVALID_ARG': 1 })).result).toBe('not staged')
})
