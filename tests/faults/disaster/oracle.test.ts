// The oracle of the disaster campaign notices each kind of fault.
import { expect, test } from 'vitest'
import { type Contents, checkKept, checkLoss, checkOffsets, checkWhole } from './oracle.ts'

/** Each topic has these values at offsets 0, 1, …, and the group has consumed two. */
function contents(changed: Readonly<Record<string, readonly number[]>> = {}, offset = 2): Contents {
  const values = { input: [1, 2, 3], tiered: [1, 2], plain: [1, 2], compacted: [1, 2], ...changed }
  const logs = Object.entries(values).map(
    ([topic, all]) => [`${topic}-0`, all.map((value, at) => ({ offset: at, value }))] as const
  )
  return { logs: new Map(logs), offsets: [offset] }
}

test('a torn transaction, a duplicate and a group offset without its output are violations', () => {
  checkWhole(contents())
  for (const topic of ['tiered', 'plain', 'compacted'])
    expect(() => checkWhole(contents({ [topic]: [1] }))).toThrow('TORN')
  expect(() => checkWhole(contents({ tiered: [1, 2, 2] }))).toThrow('TORN')
  expect(() => checkWhole(contents({}, 3))).toThrow('TORN')
  expect(() => checkWhole(contents({}, 4))).toThrow('GROUP_OFFSET')
})

test('a moved record is a violation, and a lost tail only if an earlier restore had it', () => {
  checkOffsets(contents({ input: [1, 2] }), contents().logs)
  expect(() => checkOffsets(contents({ input: [1, 3] }), contents().logs)).toThrow('OFFSETS')
  expect(() => checkKept(contents({ input: [1, 2] }), contents())).toThrow('BEFORE_CUT')
})

test('a missing commit is a violation if it is older than the cut or than 60 s', () => {
  const acknowledged = [{ atMs: 1_000, topic: 'input', partition: 0, value: 4 }]
  const lossAt = (cutMs: number, killMs: number) => checkLoss(contents(), acknowledged, { cutMs, killMs })
  expect(lossAt(0, 3_000)).toEqual({ lostMs: 2_000, lostTransactions: 1 })
  expect(() => lossAt(2_000, 3_000)).toThrow('BEFORE_CUT')
  expect(() => lossAt(0, 62_000)).toThrow('TOO_OLD')
})
