import { runInThisContext } from 'node:vm'
import { expect, test } from 'vitest'
import { ChaosError } from '../../src/chaos/report.ts'
import { type ChaosFault, scheduleOf } from '../../src/chaos/schedule.ts'
import { type RunOutcome, type SearchPlan, search } from '../../src/chaos/search.ts'
import { ManualClock } from '../../src/manual-clock.ts'

const FAILED = { error: new Error('a duplicate'), isTimeout: false }
const TIMED_OUT = { error: new Error('too slow'), isTimeout: true }

type Model = (faults: readonly ChaosFault[], runIndex: number) => RunOutcome['failure']

function losesResponse(faults: readonly ChaosFault[]): boolean {
  return faults.some(({ api, fault }) => api === 'Produce' && fault === 'dropResponse')
}

/** A run takes one second, and reaches the first 20 requests of each API. */
function searchModel(model: Model, options: Partial<SearchPlan> = {}): Promise<ChaosFault[]> {
  const clock = new ManualClock()
  let runIndex = 0
  const run: SearchPlan['run'] = async (_, schedule) => {
    clock.advance(1000)
    const injected = schedule.filter(({ nth }) => nth <= 20)
    return { injected, failure: model(injected, runIndex++) }
  }
  return search({ seed: 1, runs: 50, shrinkMs: 1_000_000, schedule: undefined, clock, run, ...options })
}

async function failureOf(model: Model, options: Partial<SearchPlan> = {}): Promise<ChaosError> {
  const error = await searchModel(model, options).catch((thrown: unknown) => thrown)
  expect(error).toBeInstanceOf(ChaosError)
  return error as ChaosError
}

const duplicates: Model = faults => (losesResponse(faults) ? FAILED : null)

test('a correct test runs under consecutive seeds, which wrap around', async () => {
  const reached = [2 ** 32 - 1, 0].flatMap(scheduleOf).filter(({ nth }) => nth <= 20)
  expect(await searchModel(() => null, { seed: 2 ** 32 - 1, runs: 2 })).toEqual(reached)
})

test('a failure has the seed, the cause and the one fault that matters, and both replays fail', async () => {
  const { seed, schedule, cause, message } = await failureOf(duplicates)
  expect(cause).toBe(FAILED.error)
  expect(schedule).toMatchObject([{ api: 'Produce', fault: 'dropResponse' }])
  expect(message).toContain(`the test failed with seed ${seed}: a duplicate`)
  expect(message).toContain(`STREAMBUS_TEST_SEED=${seed}`)
  expect(message).not.toMatch(/timing|shrinkMs/)
  const pasted = runInThisContext(`({ ${/^schedule: \[.*^\]$/ms.exec(message)?.[0]} })`) as Partial<SearchPlan>
  expect(pasted).toEqual({ schedule })
  expect((await failureOf(duplicates, { ...pasted, runs: 1 })).message).toContain('under the given schedule')
  expect((await failureOf(duplicates, { seed, runs: 1 })).schedule).toEqual(schedule)
})

test('a test that always fails is reported after one run without faults', async () => {
  let runs = 0
  const { message, schedule } = await failureOf(() => (++runs > 0 ? FAILED : null))
  expect({ message, schedule, runs }).toEqual({
    message: 'the test fails without any fault (seed 1): a duplicate',
    schedule: [],
    runs: 2
  })
})

test('a test that is flaky by itself is not blamed on a fault', async () => {
  const { message } = await failureOf((_, runIndex) => (runIndex % 2 === 0 ? FAILED : null))
  expect(message).toContain('fails without any fault')
})

test('a failure that does not occur again keeps all faults, and says so', async () => {
  const { message, schedule } = await failureOf((_, runIndex) => (runIndex === 0 ? FAILED : null))
  expect(message).toContain('did not occur again')
  expect(schedule).toEqual(scheduleOf(1).filter(({ nth }) => nth <= 20))
})

test('a timeout while shrinking is not taken for the failure', async () => {
  let hasFailed = false
  const { schedule } = await failureOf(faults => {
    hasFailed ||= losesResponse(faults)
    return duplicates(faults, 0) ?? (hasFailed && faults.length > 0 ? TIMED_OUT : null)
  })
  expect(schedule).toMatchObject([{ api: 'Produce', fault: 'dropResponse' }])
})

test('shrinking stops at its budget, and says so', async () => {
  const { message, schedule } = await failureOf(duplicates, { shrinkMs: 2000 })
  expect(message).toContain('Shrinking stopped at shrinkMs')
  expect(schedule.length).toBeGreaterThan(1)
  expect(losesResponse(schedule)).toBe(true)
})
