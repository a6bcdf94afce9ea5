import { nodeClock } from '@streambus/base/node'
import { expect, test } from 'vitest'
import { BodyMemory } from '../src/produce/body.ts'

test('bodies expand one at a time, also after a failure', async () => {
  const memory = new BodyMemory(nodeClock)
  const steps: string[] = []
  const expand = (name: string) =>
    memory.expand(async () => {
      steps.push(`${name} begins`)
      await Promise.resolve()
      steps.push(`${name} ends`)
      if (name === 'a') throw new Error('invalid')
    })
  const results = await Promise.allSettled([expand('a'), expand('b')])
  expect(results.map(({ status }) => status)).toEqual(['rejected', 'fulfilled'])
  expect(steps).toEqual(['a begins', 'a ends', 'b begins', 'b ends'])
})
