import { expect, test, vi } from 'vitest'
import { copyResult, problemsOf } from '../../../src/mirror/link/copy-result.ts'
import { Prerequisites } from '../../../src/mirror/standby/prerequisites.ts'
import type { MirrorLink } from '../../../src/rpc/mirror/link-shapes.ts'

test('a cut waits for new schemas for 30 s, and unchanged schemas are not copied again', async () => {
  const copySchemas = vi.fn(async () => problemsOf([copyResult('schema', '', 'failed', 'the registry is down')]))
  const prerequisites = new Prerequisites({ copySchemas, discover: async () => [] })
  const link = { topics: '.*', excludedTopics: null } as MirrorLink
  const cutAt = (atMs: number) =>
    prerequisites.require(link, [], { atMs, topics: [], sourceTopics: [], schemasEndOffset: 7 })
  for (const atMs of [0, 29_999]) await expect(cutAt(atMs)).rejects.toThrow('schemas')
  await cutAt(30_000)
  expect(prerequisites.problems).toMatchObject([{ kind: 'cut-incomplete' }])
  copySchemas.mockClear().mockResolvedValue([])
  for (const atMs of [31_000, 32_000]) await cutAt(atMs)
  expect(copySchemas).toHaveBeenCalledOnce()
  expect(prerequisites.problems).toEqual([])
})
