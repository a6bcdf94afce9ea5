// An offset reset or an abort is audited if it may have taken effect.
import { abortProblem, resetProblem } from '@streambus/admin/changes'
import { expect, test } from 'vitest'
import { type ChangeSources, changeHandlers } from '../../src/changes/routes.ts'
import type { ConsoleRequest } from '../../src/http.ts'

const failure = (errorName: string) => Object.assign(new Error('the request failed'), { errorName })

async function auditedActions(route: string, body: object, problem: string | null): Promise<string[]> {
  const actions: string[] = []
  const sources: Partial<ChangeSources> = {
    committedOffsets: async () => [{ topic: 'orders', partition: 0, offset: 1 }],
    commitOffsets: async () => [problem],
    abortTransaction: async () => problem,
    changed: action => actions.push(action)
  }
  const handler = new Map(changeHandlers(sources as ChangeSources)).get(`POST ${route}`)
  await handler?.({ trust: 'trusted', body: JSON.stringify(body) } as ConsoleRequest)
  return actions
}

test.each([
  [{ previous: 1, error: 'NONE' }, false, ['offset moved']],
  [{ previous: 5, error: 'NONE' }, true, ['offset moved']],
  [{ previous: 6, error: 'NONE' }, false, []],
  [{ previous: 6, error: 'NONE' }, true, ['offset reset not confirmed']],
  [failure('NOT_COORDINATOR'), false, []],
  [failure('REQUEST_TIMED_OUT'), true, ['offset reset not confirmed']],
  [failure('UNKNOWN_MEMBER_ID'), true, ['offset reset not confirmed']]
])('a reset with the outcome %j (lost response: %s)', async (outcome, wasUncertain, expected) => {
  const body = { id: 'billing', moves: [{ topic: 'orders', partition: 0, from: 1, to: 5 }] }
  const problem = resetProblem({ from: 1, offset: 5 }, outcome, wasUncertain)
  expect(await auditedActions('move-offsets', body, problem)).toEqual(expected)
})

test.each([
  [true, true, ['transaction aborted']],
  [false, false, []],
  [false, true, ['transaction abort not confirmed']],
  [failure('NOT_COORDINATOR'), false, []],
  [failure('REQUEST_TIMED_OUT'), true, ['transaction abort not confirmed']]
])('an abort with the outcome %j (lost response: %s)', async (outcome, wasUncertain, expected) => {
  const body = { kind: 'known', id: 'billing', producerId: 1, producerEpoch: 0 }
  expect(await auditedActions('abort', body, abortProblem(outcome, wasUncertain))).toEqual(expected)
})
