import type { TopicPartitions } from '@streambus/protocol/consumer-protocol'
import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { ASSIGNOR_NAMES, assign, type Subscriber } from '../../src/consumer/assignors.ts'

function member(
  memberId: string,
  topics: readonly string[],
  owned: TopicPartitions[] = [],
  generationId = 1
): Subscriber {
  return { memberId, subscription: { topics: [...topics], ownedPartitions: owned, generationId } }
}

function texts(given: Map<string, TopicPartitions[]>): Record<string, string[]> {
  return Object.fromEntries(
    [...given].map(([id, all]) => [id, all.flatMap(({ topic, partitions }) => partitions.map(each => topic + each))])
  )
}

it('range assigns contiguous partitions of each topic', () => {
  const members = [member('b', ['x', 'y']), member('a', ['x'])]
  const counts = new Map([
    ['x', 5],
    ['y', 2]
  ])
  expect(texts(assign('range', members, counts))).toEqual({ a: ['x0', 'x1', 'x2'], b: ['x3', 'x4', 'y0', 'y1'] })
})

it.each(['roundrobin', 'RoundRobinAssigner'] as const)('%s assigns partitions round-robin', name => {
  const counts = new Map([['x', 5]])
  expect(texts(assign(name, [member('b', ['x']), member('a', ['x'])], counts))).toEqual({
    a: ['x0', 'x2', 'x4'],
    b: ['x1', 'x3']
  })
})

describe('cooperative-sticky', () => {
  const counts = new Map([['x', 4]])
  const all = [{ topic: 'x', partitions: [0, 1, 2, 3] }]

  it('leaves a moving partition unassigned until its owner has revoked it', () => {
    const first = assign('cooperative-sticky', [member('a', ['x'], all), member('b', ['x'])], counts)
    expect(texts(first)).toEqual({ a: ['x2', 'x3'], b: [] })
    const second = assign('cooperative-sticky', [member('a', ['x'], first.get('a')), member('b', ['x'])], counts)
    expect(texts(second)).toEqual({ a: ['x2', 'x3'], b: ['x0', 'x1'] })
  })

  it('prefers the newer generation if two members claim a partition', () => {
    const members = [member('a', ['x'], all, 1), member('b', ['x'], [{ topic: 'x', partitions: [0, 1] }], 2)]
    expect(texts(assign('cooperative-sticky', members, counts))).toEqual({ a: ['x2', 'x3'], b: ['x0', 'x1'] })
  })
})

it('every subscribed partition is assigned to one subscriber by the second rebalance', async () => {
  const topics = fc.subarray(['x', 'y', 'z'], { minLength: 1 })
  const owned = fc.array(fc.record({ topic: fc.constantFrom('x', 'y', 'gone'), partitions: fc.array(fc.nat(7)) }))
  const one = fc.tuple(topics, owned, fc.nat(3))
  await fc.assert(
    fc.property(fc.array(one, { minLength: 1, maxLength: 6 }), fc.array(fc.nat(8), { minLength: 3 }), (all, sizes) => {
      const counts = new Map(['x', 'y', 'z'].map((topic, index) => [topic, sizes[index] ?? 0]))
      const members = all.map((each, index) => member(`m${index}`, ...each))
      for (const name of ASSIGNOR_NAMES) {
        const first = assign(name, members, counts)
        const again = members.map(each => member(each.memberId, each.subscription.topics, first.get(each.memberId)))
        for (const given of [first, assign(name, again, counts)]) {
          const taken = Object.values(texts(given)).flat()
          expect(new Set(taken).size).toBe(taken.length)
          for (const { memberId, subscription } of members) {
            for (const { topic } of given.get(memberId) ?? []) expect(subscription.topics).toContain(topic)
          }
          const wanted = [...counts].filter(([topic]) => all.some(([own]) => own.includes(topic)))
          const expected = wanted.reduce((total, [, count]) => total + count, 0)
          if (given !== first || name !== 'cooperative-sticky') expect(taken).toHaveLength(expected)
        }
      }
    })
  )
})
